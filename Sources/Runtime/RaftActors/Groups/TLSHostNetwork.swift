/// Carries the messages of hosts over mutual TLS.
struct TLSHostNetwork: HostNetwork {
    let wire: HostWire

    func start(accepting: @escaping @Sendable (NodeID, any HostChannel) -> any HostListener) {
        wire.start { host, session in
            let connection = TLSHostChannel(session: session)
            connection.listener = accepting(host, connection)
            return connection
        }
    }

    func dial(_ host: NodeID, at address: String, _ listener: any HostListener) {
        let connection = TLSHostChannel(session: nil)
        connection.listener = listener
        wire.dial(host, at: address, connection)
    }

    func probe(_ host: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
        wire.probe(host, at: address, refused: refused)
    }
}

final class TLSHostChannel: HostChannel, HostWire.Listener, @unchecked Sendable {
    // @unchecked: belongs to the host's loop.
    private var session: HostWire.Session?
    private let compressor = RequestCompressor()
    var listener: (any HostListener)?

    init(session: HostWire.Session?) { self.session = session }

    var isBacklogged: Bool { session?.isBacklogged ?? false }

    func send(_ messages: [HostMessage], isBulk: Bool) {
        session?.send(HostCodec.encode(messages, compressor), isBulk: isBulk)
    }

    func close(_ reason: String) {
        listener = nil
        session.take()?.close(reason)
    }

    func opened(_ session: HostWire.Session) {
        self.session = session
        listener?.opened(self)
    }

    func received(_ bytes: [UInt8], isBulk: Bool) {
        do throws(RPCStatus) {
            let messages = try HostCodec.decode(bytes) { compressor.heard(hello: $0) }
            for case .beat(let beat) in messages where beat.version < .lowest {
                return end(
                    "the host at \(MemberText.escaped(beat.address)) \(SupportedVersions.refusalOfEarlierRelease)")
            }
            listener?.received(messages, isBulk: isBulk)
        } catch {
            end("a message cannot be read: \(error.message)")
        }
    }

    private func end(_ reason: String) {
        session?.close(reason)
        ended(reason, isBroken: false)
    }

    func ended(_ reason: String, isBroken: Bool) {
        session = nil
        listener.take()?.ended(reason, isBroken: isBroken)
    }
}
