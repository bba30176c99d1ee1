// Refuses messages for which a host of the group has no memory. That happens before the log, so a refusal takes no memory
// itself, and replicas need not agree on it.

extension MachineCall {
    struct MemoryCheck {
        let shortage: MemoryPressure.Shortage
        /// The admitted ones, decoded.
        var commands: [Machine.Command] = []
    }

    /// Nil while all hosts of the group have enough memory.
    var memoryCheck: MemoryCheck? {
        guard let pressure = service.memoryPressure, pressure.isAnyHostShort else { return nil }
        return pressure.shortage(among: node.memberIDs).map { MemoryCheck(shortage: $0) }
    }

    /// Passes on what remains of the batch, or fails the call.
    func run(_ check: MemoryCheck, on batch: AdmittedBatch, then propose: @escaping @Sendable (AdmittedBatch) -> Void) {
        let shortage = check.shortage
        node.findDemands(of: check.commands, in: batch.commands.map(\.session), for: caller, timeout: call.timeout) {
            [responder, loop] result in
            switch result {
            case .failure(let error): responder.fail(RPCStatus(error))
            case .success(let demands): loop.post(Block { propose(batch.refusing(demands.map(shortage.refusal))) })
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

extension ServingNode {
    fileprivate var memberIDs: [NodeID] { raft.withStatus { $0.configuration?.members.map(\.id) ?? [] } }
}
