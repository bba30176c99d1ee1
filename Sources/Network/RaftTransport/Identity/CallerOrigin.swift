internal import CProtobufC
internal import CRaftProtos
internal import NIOCore
internal import Raft

/// The certificates and the address with which a ``Principal`` has called. They travel with a call that is passed on, so that
/// the member that executes it can apply its own revocations, and audit the real caller.
///
/// They carry no signatures. So if that member does not know an intermediate, it matches the intermediate's revocation
/// list by the issuer's name.
package struct CallerOrigin: Sendable {
    /// The other side's IP address and port.
    package private(set) var address: String?
    private(set) var chain: [ChainLink] = []
    private var names = ""
    /// The member that has passed the call on.
    private var member: String?
    /// `raft.peer.v1.CallerOrigin`; empty if the caller's certificate is unknown.
    package private(set) var encoded: [UInt8] = []

    init() {}

    /// - Parameter verified: the chain of the handshake, which begins with the caller's certificate.
    init(_ verified: [X509Certificate], at address: SocketAddress?) {
        guard let leaf = verified.first else { return }
        // A certificate that is itself in the CA file has no issuer above it.
        chain = ChainLink.all(in: verified.count == 1 ? [leaf, leaf] : verified)
        let alternatives = leaf.alternativeNames
        let all = [leaf.subject] + alternatives.uris.prefix(4) + alternatives.dns.prefix(4)
        names = all.filter { !$0.isEmpty }.map { $0.prefix(500) }.joined(separator: "; ")
        if let host = address?.ipAddress, let port = address?.port {
            self.address = host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        }
        encode()
    }

    /// The origin of a call that a member has passed on.
    init(decoding bytes: [UInt8], via member: Principal) throws(RPCStatus) {
        // For a caller without a connection, the audit log describes that of the member.
        self = bytes.isEmpty ? member.origin : try Self.decode(bytes)
        self.member = member.uri
        encoded = bytes
    }

    /// For calls from several connections that travel together.
    package var withoutAddress: CallerOrigin {
        var origin = self
        origin.address = nil
        if !encoded.isEmpty { origin.encode() }
        return origin
    }

    package var certificates: [CertificateID] { chain.map(\.id) }

    /// The fields of an audit record; none without a connection.
    package var fields: [(String, String)] {
        guard let leaf = chain.first else { return [] }
        return [
            ("via", member), ("address", address), ("certificate", names), ("serial", leaf.id.serial),
            ("issuer", leaf.issuer),
        ].compactMap { name, value in value.map { (name, $0) } }
    }

    /// The result has at most 4 KiB, because every release decodes a forwarded write within 16 KiB.
    private mutating func encode() {
        let arena = MessageArena(budget: 2048 * (chain.count + 1))
        var links: [Raft__Peer__V1__CallerOrigin__Link] = []
        for link in chain {
            var fields = Raft__Peer__V1__CallerOrigin__Link()
            raft__peer__v1__caller_origin__link__init(&fields)
            fields.authority = arena.string(link.id.authority.cut(toBytes: 128))
            fields.serial = arena.string(link.id.serial.cut(toBytes: 128))
            fields.issuer = arena.string(ChainLink.shortened(link.issuer))
            links.append(fields)
        }
        var message = Raft__Peer__V1__CallerOrigin()
        raft__peer__v1__caller_origin__init(&message)
        message.n_chain = links.count
        message.chain = arena.repeated(links)
        message.names = arena.string(names.cut(toBytes: 1024))
        message.address = arena.string(address ?? "")
        encoded = ProtobufCodec.encode(message)
        withExtendedLifetime(arena) {}
    }

    private static func decode(_ bytes: [UInt8]) throws(RPCStatus) -> CallerOrigin {
        try ProtobufCodec.decode(bytes, budget: 8192, unpack: raft__peer__v1__caller_origin__unpack) { message in
            var origin = CallerOrigin()
            for pointer in UnsafeBufferPointer(start: message.pointee.chain, count: message.pointee.n_chain) {
                guard let link = pointer?.pointee else { continue }
                let id = CertificateID(
                    authority: ProtobufCodec.string(link.authority), serial: ProtobufCodec.string(link.serial))
                origin.chain.append(ChainLink(id: id, issuer: ProtobufCodec.string(link.issuer)))
            }
            origin.names = ProtobufCodec.string(message.pointee.names)
            let address = ProtobufCodec.string(message.pointee.address)
            origin.address = address.isEmpty ? nil : address
            return origin
        }
    }
}

extension Principal {
    package internal(set) var origin: CallerOrigin {
        get { connection as? CallerOrigin ?? CallerOrigin() }
        set { connection = newValue }
    }
}

extension Principal {
    /// See ``CallerOrigin/withoutAddress``.
    package var withoutAddress: Principal {
        var principal = self
        principal.origin = origin.withoutAddress
        return principal
    }
}
