extension Shipment {
    /// The couriers repeat their parcels afterwards.
    private static let timeout = Duration.seconds(5)

    /// Returns the receipt of each parcel.
    func send(through router: CallRouter, detour: Detour?) async -> [Result<[UInt8], RaftError>] {
        func decode(_ bytes: [UInt8]) throws(RPCStatus) -> [Result<[UInt8], RaftError>] {
            let results = try BatchResponse(decoding: bytes).results
            guard results.count == parcels.count else {
                throw RPCStatus(.internal, "the answer has \(results.count) results for \(parcels.count) parcels")
            }
            return results.map { $0.mapError { RaftError(.unavailable, $0.message) } }
        }
        func sendAround() async -> [Result<[UInt8], RaftError>]? {
            guard let host = detour?.hosts.randomElement() else { return nil }
            let request = Shipment(parcels: parcels, forwards: true).encoded()
            return try? await router.ask(host.endpoint, HostMethods.deliver, request, Self.timeout, decode: decode)
        }
        if detour?.comesFirst == true, let receipts = await sendAround() { return receipts }
        do {
            return try await router.call(HostMethods.deliver, encoded(), isRead: false, Self.timeout, decode: decode)
        } catch {
            if detour?.comesFirst == false, let receipts = await sendAround() { return receipts }
            return Array(repeating: .failure(RaftError(.unavailable, error.message)), count: parcels.count)
        }
    }

    /// The way through a third host, while this one cannot reach all others.
    struct Detour {
        let hosts: [NodeID]
        /// Whether this host has a replica of the group that hears no leader.
        let comesFirst: Bool
    }

    static func serve(_ call: ServerCall, _ request: [UInt8], to receiver: any MailReceiver, on loop: any Loop) {
        loop.post(
            Block {
                call.answering { () throws(RPCStatus) in try Shipment(decoding: request).serve(call, receiver, loop) }
            })
    }

    private func serve(_ call: ServerCall, _ receiver: any MailReceiver, _ loop: any Loop) {
        guard !parcels.isEmpty else { return Self.answer(call, []) }
        let receipts = Locked([Result<[UInt8], RaftError>?](repeating: nil, count: parcels.count))
        for (position, parcel) in parcels.enumerated() {
            let done: @Sendable (Result<[UInt8], RaftError>) -> Void = { receipt in
                let all = receipts.withLock { receipts in
                    receipts[position] = receipt
                    return receipts.contains { $0 == nil } ? nil : receipts.compactMap { $0 }
                }
                if let all { Self.answer(call, all) }
            }
            receiver.receive(parcel.entries, on: loop) { receipt in
                let knowsLeader = receipt.failure?.code == .notLeader && receipt.failure?.leader != nil
                if !(forwards && knowsLeader && receiver.passOn(parcel.entries, done)) { done(receipt) }
            }
        }
    }

    private static func answer(_ call: ServerCall, _ receipts: [Result<[UInt8], RaftError>]) {
        // The caller then repeats the call at the leader, which ignores what has arrived before.
        if let error = receipts.lazy.compactMap(\.failure).first(where: { $0.code == .notLeader }) {
            return call.fail(RPCStatus(error))
        }
        call.respond(BatchResponse(results: receipts.map { $0.mapError { RPCStatus($0) } }).encoded())
    }
}
