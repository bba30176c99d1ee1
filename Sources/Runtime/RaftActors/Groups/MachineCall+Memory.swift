// Refuses messages for which a host of the group has no memory. That happens before the log, so a refusal takes no memory
// itself, and replicas need not agree on it.

extension MachineCall {
    /// Nil while all hosts of the group have enough memory.
    func memoryScreen<Engine: ServingEngine>(_ pressure: MemoryPressure, on _: Engine.Type) -> CommandScreen<Machine>?
    where Engine.Served == Machine {
        guard pressure.isAnyHostShort, let node = node as? Engine,
            let shortage = pressure.shortage(among: node.memberIDs)
        else { return nil }
        return { [caller, call] commands, sessions, completion in
            node.findDemands(of: commands, in: sessions, for: caller, timeout: call.timeout) { demands in
                completion(demands.map { $0.map(shortage.refusal) })
            }
        }
    }
}

extension MemoryPressure.Shortage {
    var reason: String {
        isExhausted
            ? "host \(host) has nearly used up its memory, so the group takes no messages; add memory"
            : "host \(host) is near its memory limit, so the group creates no actors or idempotency keys; add memory or hosts, or remove actors"
    }

    fileprivate func refusal(of demand: MessageDemand) -> RPCStatus? {
        guard demand == .creation || (demand == .change && isExhausted) else { return nil }
        return RPCStatus(refusing: reason, code: RaftClientError.Reason.noMemory.description)
    }
}

extension ServingEngine {
    fileprivate var memberIDs: [NodeID] { raft.withStatus { $0.configuration?.members.map(\.id) ?? [] } }
}
