extension Shipment {
    /// Called within ``HostWire/inGroup``, and only by hosts.
    static let method = Method(id: methodID, name: "raft.host.v1.Group/Deliver", purpose: .client, roles: [.peer])
    /// For the host between two that cannot reach each other. It is never forwarded, so no parcel goes in a circle.
    static let passingOn = Method(id: 101, name: "raft.host.v1.Group/PassOn", purpose: .client, roles: [.peer])
    /// The couriers repeat their parcels afterwards.
    private static let timeout = Duration.seconds(5)

    /// Returns the receipt of each parcel.
    func send(by method: Method, through router: CallRouter) async -> [Result<[UInt8], RaftError>] {
        do {
            return try await router.call(method, encoded(), isRead: false, Self.timeout) {
                bytes throws(RPCStatus) in
                let results = try BatchResponse(decoding: bytes).results
                guard results.count == parcels.count else {
                    throw RPCStatus(.internal, "the answer has \(results.count) results for \(parcels.count) parcels")
                }
                return results.map { $0.mapError { RaftError(.unavailable, $0.message) } }
            }
        } catch {
            return Array(repeating: .failure(RaftError(.unavailable, error.message)), count: parcels.count)
        }
    }

    static func serve(
        _ call: ServerCall, _ request: [UInt8], on host: NodeID, to receiver: any MailReceiver, on loop: any Loop
    ) {
        loop.post(
            Block {
                call.answering { () throws(RPCStatus) in
                    let shipment = try Shipment(decoding: request)
                    shipment.serve(call, receiver, loop, passesOn: shipment.forwards && call.principal.node != host)
                }
            })
    }

    private func serve(_ call: ServerCall, _ receiver: any MailReceiver, _ loop: any Loop, passesOn: Bool) {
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
                if !(passesOn && knowsLeader && receiver.passOn(parcel.entries, done)) { done(receipt) }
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
