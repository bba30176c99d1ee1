import NIOCore
import NIOPosix
import RaftActors
import TestSupport

/// Collects all that a server sends.
final class Transcript: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer

    private let received = Locked("")
    private let closed = Locked(false)
    var text: String { received.withLock { $0 } }
    var isClosed: Bool { closed.withLock { $0 } }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let more = String(buffer: unwrapInboundIn(data))
        received.withLock { $0 += more }
    }

    func noteEnd() { closed.withLock { $0 = true } }
}

extension RuntimeLab {
    /// The certificate names `ip`, because HTTP clients check the server's name.
    func issue(
        _ identity: String?, at ip: String, by other: CertificateAuthority? = nil,
        usage: String = "serverAuth,clientAuth", isCA: Bool = false, valid: ClosedRange<Int64> = -9000...90_000
    ) throws -> TLSFiles {
        let files = files(NodeID(.random(in: 100...(1 << 60))))
        try (other ?? authority).issue(
            name: "holder", uris: identity.map { ["raft://\($0)"] } ?? [], hosts: [ip], usage: usage, isCA: isCA,
            notBefore: valid.lowerBound, notAfter: valid.upperBound
        ).write(certificate: files.certificate, key: files.key)
        return files
    }

    /// Unlike our clients, it presents any certificate. Returns once the server has sent something, or has closed.
    func send(
        _ text: String, as tls: TLSFiles?, to address: String, protocol name: String = "http/1.1",
        within patience: Duration
    ) async throws -> Transcript {
        let context = try ExternalTLSContext(
            ca: files(1).ca, certificate: tls.map { ($0.certificate, $0.key) }, protocolName: name)
        let transcript = Transcript()
        let channel = try await ExternalConnection.open(
            to: address, tls: context, on: MultiThreadedEventLoopGroup.singleton.next(), timeout: patience
        ) { channel in
            try channel.pipeline.syncOperations.addHandler(transcript)
            if !text.isEmpty { channel.writeAndFlush(ByteBuffer(string: text), promise: nil) }
        }
        channel.closeFuture.whenComplete { _ in transcript.noteEnd() }
        try await eventually("the server answers", limit: patience) { transcript.isClosed || !transcript.text.isEmpty }
        return transcript
    }
}
