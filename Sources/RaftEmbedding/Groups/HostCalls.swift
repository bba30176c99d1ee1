/// Makes calls from one host to others: over TLS, or in the simulator.
package protocol HostCalls: Sendable {
    typealias Reply = @Sendable (Result<[UInt8], RPCStatus>) -> Void

    func call(_ other: NodeID, _ method: Method, _ request: [UInt8], within timeout: Duration, _ reply: @escaping Reply)
}

/// Keeps one connection to each host that it has called.
struct TLSHostCalls<Machine: StateMachine>: HostCalls {
    let host: GroupHost<Machine>
    let wire: HostWire
    private let connections = Locked<[NodeID: RPCConnection]>([:])

    func call(_ other: NodeID, _ method: Method, _ request: [UInt8], within timeout: Duration, _ reply: @escaping Reply)
    {
        let send = { @Sendable [connections] (connection: RPCConnection) in
            connection.callMember(method, request, timeout: timeout) { result in
                // Its address may lead to another process next time.
                if result.failure?.code == .failedPrecondition { connections.withLock { $0[other] = nil } }
                reply(result)
            }
        }
        if let connection = connections.withLock({ $0[other] }), connection.isOpen { return send(connection) }
        host.findAddress(of: other) { [self] address in
            guard let address else { return reply(.failure(RPCStatus(.unavailable, "its address is not known"))) }
            wire.connect(to: other, at: address, timeout: .seconds(10)) { [connections] result in
                switch result {
                case .failure(let status): reply(.failure(status))
                case .success(let new):
                    // Dropping one that was opened meanwhile would end its calls.
                    let used = connections.withLock { all in
                        if all[other]?.isOpen != true { all[other] = new }
                        return all[other] ?? new
                    }
                    send(used)
                }
            }
        }
    }
}
