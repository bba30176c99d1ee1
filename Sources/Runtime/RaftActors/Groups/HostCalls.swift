/// A connection to another host.
package protocol MemberChannel: Channel {
    /// Makes a call in the form that the other host's release knows.
    func call(_ method: Method, _ request: [UInt8], timeout: Duration, completion: @escaping HostCalls.Reply)
}

extension RPCConnection: MemberChannel {}

/// Makes calls from one host to others. It keeps one connection to each host that it has called.
package struct HostCalls: Sendable {
    package typealias Reply = @Sendable (Result<[UInt8], RPCStatus>) -> Void
    package typealias Connected = @Sendable (Result<any MemberChannel, RPCStatus>) -> Void
    package typealias Dial = @Sendable (NodeID, _ address: String, _ timeout: Duration, @escaping Connected) -> Void

    private let findAddress: @Sendable (NodeID, @escaping @Sendable (String?) -> Void) -> Void
    private let dial: Dial
    private let connections = Locked<[NodeID: any MemberChannel]>([:])
    /// The calls that wait for a connection. They share one attempt.
    private let waiting = Locked<[NodeID: [Connected]]>([:])

    package init(from host: GroupHost<some StateMachine>, _ dial: @escaping Dial) {
        findAddress = { host.findAddress(of: $0, $1) }
        self.dial = dial
    }

    package func call(
        _ other: NodeID, _ method: Method, _ request: [UInt8], within timeout: Duration, _ reply: @escaping Reply
    ) {
        connect(to: other) { [connections] result in
            switch result {
            case .failure(var status):
                status.wasSent = false
                reply(.failure(status))
            case .success(let connection):
                connection.call(method, request, timeout: timeout) { result in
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
        findAddress(other) { [dial] address in
            guard let address else { return finish(.failure(RPCStatus(.unavailable, "its address is not known"))) }
            dial(other, address, .seconds(10), finish)
        }
    }
}
