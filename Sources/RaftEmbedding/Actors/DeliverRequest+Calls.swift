extension DeliverRequest {
    /// The senders repeat their batches afterwards.
    private static let timeout = Duration.seconds(5)

    /// Returns the acknowledgement of each batch.
    func send(through router: CallRouter, detour: Detour?) async -> [Result<[UInt8], RaftError>] {
        func decode(_ bytes: [UInt8]) throws(RPCStatus) -> [Result<[UInt8], RaftError>] {
            let results = try BatchResponse(decoding: bytes).results
            guard results.count == batches.count else {
                throw RPCStatus(.internal, "the answer has \(results.count) results for \(batches.count) batches")
            }
            return results.map { $0.mapError { RaftError(.unavailable, $0.message) } }
        }
        func sendAround() async -> [Result<[UInt8], RaftError>]? {
            guard let host = detour?.hosts.randomElement() else { return nil }
            let request = DeliverRequest(batches: batches, forwards: true).encoded()
            return try? await router.ask(host.endpoint, HostMethods.deliver, request, Self.timeout, decode: decode)
        }
        if detour?.comesFirst == true, let acknowledgements = await sendAround() { return acknowledgements }
        do {
            return try await router.call(HostMethods.deliver, encoded(), isRead: false, Self.timeout, decode: decode)
        } catch {
            if detour?.comesFirst == false, let acknowledgements = await sendAround() { return acknowledgements }
            return Array(repeating: .failure(RaftError(.unavailable, error.message)), count: batches.count)
        }
    }

    /// The way through a third host, while this one cannot reach all others.
    struct Detour {
        let hosts: [NodeID]
        /// Whether this host has a replica of the group that hears no leader.
        let comesFirst: Bool
    }

    static func serve(_ call: ServerCall, _ request: [UInt8], to receiver: any BatchReceiver, on loop: any Loop) {
        loop.post(
            Block {
                call.answering { () throws(RPCStatus) in
                    try DeliverRequest(decoding: request).serve(call, receiver, loop)
                }
            })
    }

    private func serve(_ call: ServerCall, _ receiver: any BatchReceiver, _ loop: any Loop) {
        guard !batches.isEmpty else { return Self.answer(call, []) }
        let acknowledgements = Locked([Result<[UInt8], RaftError>?](repeating: nil, count: batches.count))
        for (position, batch) in batches.enumerated() {
            let done: @Sendable (Result<[UInt8], RaftError>) -> Void = { acknowledgement in
                let all = acknowledgements.withLock { acknowledgements in
                    acknowledgements[position] = acknowledgement
                    return acknowledgements.contains { $0 == nil } ? nil : acknowledgements.compactMap { $0 }
                }
                if let all { Self.answer(call, all) }
            }
            receiver.receive(batch.entries, on: loop) { acknowledgement in
                let knowsLeader = acknowledgement.failure?.code == .notLeader && acknowledgement.failure?.leader != nil
                if !(forwards && knowsLeader && receiver.passOn(batch.entries, done)) { done(acknowledgement) }
            }
        }
    }

    private static func answer(_ call: ServerCall, _ acknowledgements: [Result<[UInt8], RaftError>]) {
        // The caller then repeats the call at the leader, which ignores what has arrived before.
        if let error = acknowledgements.lazy.compactMap(\.failure).first(where: { $0.code == .notLeader }) {
            return call.fail(RPCStatus(error))
        }
        call.respond(BatchResponse(results: acknowledgements.map { $0.mapError { RPCStatus($0) } }).encoded())
    }
}
