extension Parcel {
    /// Called within ``HostWire/inGroup``, and only by hosts.
    static let method = Method(id: 100, name: "raft.host.v1.Group/Deliver", purpose: .client, roles: [.peer])
    /// The courier repeats it afterwards.
    private static let timeout = Duration.seconds(5)

    /// Returns the receipt.
    func send(through router: CallRouter) async -> Result<[UInt8], RaftError> {
        do {
            return .success(try await router.call(Self.method, encoded(), isRead: false, Self.timeout) { $0 })
        } catch {
            return .failure(RaftError(.unavailable, error.message))
        }
    }

    static func serve(_ call: ServerCall, _ request: [UInt8], to receiver: any MailReceiver, on loop: any Loop) {
        loop.post(
            Block {
                call.answering { () throws(RPCStatus) in
                    receiver.receive(try Parcel(decoding: request).entries, on: loop) { call.answer($0) { $0 } }
                }
            })
    }
}
