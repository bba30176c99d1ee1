/// Makes calls from one host to others: over TLS, or in the simulator.
package protocol HostCalls: Sendable {
    typealias Reply = @Sendable (Result<[UInt8], RPCStatus>) -> Void

    func call(_ other: NodeID, _ method: Method, _ request: [UInt8], within timeout: Duration, _ reply: @escaping Reply)
}

/// Keeps one connection to each host that it has called.
struct TLSHostCalls<Machine: StateMachine>: HostCalls {
    private typealias Connected = @Sendable (Result<RPCConnection, RPCStatus>) -> Void

    let host: GroupHost<Machine>
    let wire: HostWire
    private let connections = Locked<[NodeID: RPCConnection]>([:])
    /// The calls that wait for a connection. They share one attempt.
    private let waiting = Locked<[NodeID: [Connected]]>([:])

    func call(_ other: NodeID, _ method: Method, _ request: [UInt8], within timeout: Duration, _ reply: @escaping Reply)
    {
        connect(to: other) { [connections] result in
            switch result {
            case .failure(var status):
                status.wasSent = false
                reply(.failure(status))
            case .success(let connection):
                connection.callMember(method, request, timeout: timeout) { result in
                    // Its address may lead to another process next time. For a relay, this code is the group's answer.
                    if result.failure?.code == .failedPrecondition, method.id != HostMethods.relay.id {
                        connections.withLock { $0[other] = nil }
                    }
                    reply(result)
                }
            }
        }
    }

    private func connect(to other: NodeID, _ done: @escaping Connected) {
        if let connection = connections.withLock({ $0[other] }), connection.isOpen { return done(.success(connection)) }
        let isFirst = waiting.withLock { waiting in
            waiting[other, default: []].append(done)
            return waiting[other]?.count == 1
        }
        guard isFirst else { return }
        let finish: Connected = { [connections, waiting] result in
            let used = result.map { new in
                // Dropping one that was opened meanwhile would end its calls.
                connections.withLock { all in
                    if all[other]?.isOpen != true { all[other] = new }
                    return all[other] ?? new
                }
            }
            for done in waiting.withLock({ $0.removeValue(forKey: other) }) ?? [] { done(used) }
        }
        host.findAddress(of: other) { [wire] address in
            guard let address else { return finish(.failure(RPCStatus(.unavailable, "its address is not known"))) }
            wire.connect(to: other, at: address, timeout: .seconds(10), done: finish)
        }
    }
}
