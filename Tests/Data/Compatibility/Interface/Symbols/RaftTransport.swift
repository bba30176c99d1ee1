import CProtobufC
import CoreMetrics
import Logging
import NIOCore
import Raft
import RaftTransport

// Uses every public symbol that RaftTransport had in the released version. This code is compiled and never run.

func usesRevocationSummary(_ it: inout RevocationSummary) async throws {
    _ = it.issuer as String
    _ = it.number as Int64
    _ = it.serials as [String]
    _ = it.nextUpdate as Int64?
    _ = try RevocationSummary.inspect(given(String.self))
}

func usesCertificateAuthority(_ it: inout CertificateAuthority) async throws {
    _ = try it.revoke(given([String].self), in: given(String.self), validity: given(Duration.self))
    _ = try it.revoke(given([String].self), in: given(String.self))
    _ = try it.renew(certificate: given(String.self), key: given(String.self), validity: given(Duration.self))
    _ = try it.renew(certificate: given(String.self), key: given(String.self))
    _ = try CertificateAuthority(name: given(String.self), validity: given(Duration.self))
    _ = try CertificateAuthority(name: given(String.self))
    _ = try CertificateAuthority(certificate: given(String.self), key: given(String.self))
    _ = try it.certificatePEM()
    try it.write(certificate: given(String.self), key: given(String.self))
    _ = try it.issue(given(Principal.self), hosts: given([String].self), validity: given(Duration.self))
    _ = try it.issue(given(Principal.self))
}

func usesCertificateCheck(_ it: inout CertificateCheck) async throws {
    it.ca = it.ca as String
    it.crl = it.crl as String?
    it.revocation = it.revocation as RevocationPolicy
    it.cluster = it.cluster as String
    it.purpose = it.purpose as Purpose
    it.roles = it.roles as Set<Role>
    it.node = it.node as NodeID?
    _ = CertificateCheck(
        ca: given(String.self), crl: given(String?.self), revocation: given(RevocationPolicy.self),
        cluster: given(String.self), purpose: given(Purpose.self), roles: given(Set<Role>.self),
        node: given(NodeID?.self))
    _ = CertificateCheck(
        ca: given(String.self), cluster: given(String.self), purpose: given(Purpose.self), roles: given(Set<Role>.self))
    _ = try it.findings(given(String.self), key: given(String?.self))
    _ = try it.findings(given(String.self))
}

func usesCertificateCheckFinding(_ it: inout CertificateCheck.Finding) async throws {
    _ = it.rule as String
    _ = it.problem as String?
}

func usesCertificateInfo(_ it: inout CertificateInfo) async throws {
    _ = it.subject as String
    _ = it.issuer as String
    _ = it.uris as [String]
    _ = it.dns as [String]
    _ = it.ips as [String]
    _ = it.notBefore as Int64
    _ = it.notAfter as Int64
    _ = it.fingerprint as String
    _ = it.serial as String
    _ = it.isCA as Bool
    _ = it.keyType as String
    _ = try CertificateInfo.inspect(given(String.self))
}

func usesIssuedCertificate(_ it: inout IssuedCertificate) async throws {
    _ = it.certificate as String
    _ = it.key as String
    try it.write(certificate: given(String.self), key: given(String.self))
}

@available(*, deprecated)
func usesProtobuf() async throws {
    _ = Protobuf.bytes(given(ProtobufCBinaryData.self))
    _ = Protobuf.string(given(UnsafePointer<CChar>?.self))
}

@available(*, deprecated)
func usesProtobufDecode<Message, Result>(_: Message.Type, _: Result.Type) async throws {
    typealias Unpack = (UnsafeMutablePointer<ProtobufCAllocator>?, Int, UnsafePointer<UInt8>?) -> UnsafeMutablePointer<
        Message
    >?
    _ = try Protobuf.decode(given([UInt8].self), budget: given(Int.self), unpack: given(Unpack.self)) { _ in
        given(Result.self)
    }
    _ = try Protobuf.decode(given([UInt8].self), unpack: given(Unpack.self)) { _ in given(Result.self) }
}

@available(*, deprecated)
func usesProtobufEncode<Message>(_: Message.Type) async throws {
    _ = Protobuf.encode(given(Message.self), reserve: given(Int.self))
    _ = Protobuf.encode(given(Message.self))
}

@available(*, deprecated)
func usesProtobufArena(_ it: inout ProtobufArena) async throws {
    _ = ProtobufArena(budget: given(Int.self))
    _ = it.bytes(given([UInt8].self))
    _ = it.string(given(String.self))
}

@available(*, deprecated)
func usesProtobufArenaRepeated<Message>(_ it: inout ProtobufArena, _: Message.Type) async throws {
    _ = it.repeated(given([Message].self))
}

@available(*, deprecated)
func usesProtobufArenaOne<Message>(_ it: inout ProtobufArena, _: Message.Type) async throws {
    _ = it.one(given(Message.self))
}

func usesPrincipal(_ it: inout Principal) async throws {
    _ = it.cluster as String
    _ = it.role as Role
    _ = it.name as String
    _ = Principal.maximumNameBytes as Int
    _ = try Principal(uri: given(String.self))
    _ = try Principal(cluster: given(String.self), role: given(Role.self), name: given(String.self))
    _ = try Principal(cluster: given(String.self), node: given(NodeID.self))
    _ = it.node as NodeID?
    _ = it.uri as String
    _ = it.description as String
}

func usesRole(_ it: inout Role) async throws {
    switch it {
    case .peer: break
    case .client: break
    case .clientRead: break
    case .admin: break
    case .metrics: break
    }
    _ = Role(rawValue: given(String.self))
    _ = it.description as String
}

func usesNIOLoop(_ it: inout NIOLoop) async throws {
    _ = it.eventLoop as any EventLoop
    _ = NIOLoop(given((any EventLoop).self))
    it.post(given((any Activated).self))
    it.after(given(Duration.self), given((any Activated).self))
    _ = it.now as Instant
    it.enqueue(given(ExecutorJob.self))
    it.checkIsolated()
    _ = it.isIsolatingCurrentContext()
}

func usesTLSTransport(_ it: inout TLSTransport) async throws {
    _ = TLSTransport(
        server: given(RPCServer.self), tls: given(TLSContext.self), loop: given(NIOLoop.self),
        bulk: given(((any EventLoop)?).self), limits: given(TransportLimits.self))
    _ = TLSTransport(server: given(RPCServer.self), tls: given(TLSContext.self), loop: given(NIOLoop.self))
    try it.start(given((any PeerReceiver).self))
    _ = it.connect(to: given(NodeID.self), at: given(String.self), observer: given((any PeerLinkObserver).self))
    _ = it.connectForSnapshot(
        to: given(NodeID.self), at: given(String.self), observer: given((any PeerLinkObserver).self))
    it.probe(given(NodeID.self), at: given(String.self), refused: given((@Sendable () -> Void).self))
    it.stop()
}

func usesMethod(_ it: inout Method) async throws {
    _ = it.id as UInt16
    _ = it.purpose as Purpose
    _ = it.name as String
    _ = it.roles as Set<Role>
    _ = Method(
        id: given(UInt16.self), name: given(String.self), purpose: given(Purpose.self), roles: given(Set<Role>.self))
}

func usesPurpose(_ it: inout Purpose) async throws {
    switch it {
    case .peer: break
    case .snapshot: break
    case .client: break
    case .admin: break
    case .metrics: break
    }
    _ = Purpose(rawValue: given(String.self))
    _ = Purpose.ofCalls as [Purpose]
}

func usesRPCConnection(_ it: inout RPCConnection) async throws {
    _ = it.server as Principal
    _ = try await RPCConnection.connect(
        to: given(String.self), tls: given(TLSContext.self), purpose: given(Purpose.self),
        expecting: given((@Sendable (Principal) -> String?).self), on: given((any EventLoopGroup).self),
        timeout: given(Duration.self), limits: given(TransportLimits.self))
    _ = try await RPCConnection.connect(
        to: given(String.self), tls: given(TLSContext.self), purpose: given(Purpose.self),
        on: given((any EventLoopGroup).self), timeout: given(Duration.self))
    it.call(
        given(Method.self), given([UInt8].self), timeout: given(Duration.self),
        completion: given((@Sendable (Result<[UInt8], RPCStatus>) -> Void).self))
    _ = try await it.call(given(Method.self), given([UInt8].self), timeout: given(Duration.self))
    _ = it.open(given(Method.self), given((any RPCStreamHandler).self))
    _ = it.isOpen as Bool
    _ = it.isInDoubt as Bool
    await it.close()
}

func usesRPCServer(_ it: inout RPCServer) async throws {
    _ = it.port as Int
    _ = it.endpoint as String
    _ = try RPCServer(
        listen: given(String.self), tls: given(TLSContext.self), group: given((any EventLoopGroup).self),
        handshakes: given(((any EventLoopGroup)?).self), limits: given(TransportLimits.self),
        metrics: given((any MetricsFactory).self), label: given(String.self))
    _ = try RPCServer(listen: given(String.self), tls: given(TLSContext.self), group: given((any EventLoopGroup).self))
    it.serve(given(Purpose.self), given(ServiceTable.self))
    it.servePage(given(String.self), to: given(Set<Role>.self), text: given((@Sendable () -> String).self))
    it.start()
    await it.stop()
}

func usesRPCStatus(_ it: inout RPCStatus) async throws {
    it.code = it.code as RPCStatus.Code
    it.message = it.message as String
    it.details = it.details as [UInt8]
    it.wasSent = it.wasSent as Bool
    _ = RPCStatus(
        given(RPCStatus.Code.self), given(String.self), details: given([UInt8].self), wasSent: given(Bool.self))
    _ = RPCStatus(given(RPCStatus.Code.self), given(String.self))
    _ = it.description as String
}

func usesRPCStatusCode(_ it: inout RPCStatus.Code) async throws {
    _ = it.rawValue as UInt8
    _ = RPCStatus.Code(rawValue: given(UInt8.self))
    _ = RPCStatus.Code.ok as RPCStatus.Code
    _ = RPCStatus.Code.cancelled as RPCStatus.Code
    _ = RPCStatus.Code.unknown as RPCStatus.Code
    _ = RPCStatus.Code.invalidArgument as RPCStatus.Code
    _ = RPCStatus.Code.deadlineExceeded as RPCStatus.Code
    _ = RPCStatus.Code.notFound as RPCStatus.Code
    _ = RPCStatus.Code.alreadyExists as RPCStatus.Code
    _ = RPCStatus.Code.permissionDenied as RPCStatus.Code
    _ = RPCStatus.Code.resourceExhausted as RPCStatus.Code
    _ = RPCStatus.Code.failedPrecondition as RPCStatus.Code
    _ = RPCStatus.Code.aborted as RPCStatus.Code
    _ = RPCStatus.Code.outOfRange as RPCStatus.Code
    _ = RPCStatus.Code.unimplemented as RPCStatus.Code
    _ = RPCStatus.Code.`internal` as RPCStatus.Code
    _ = RPCStatus.Code.unavailable as RPCStatus.Code
    _ = RPCStatus.Code.dataLoss as RPCStatus.Code
    _ = RPCStatus.Code.unauthenticated as RPCStatus.Code
    _ = it.description as String
}

func usesRPCStream(_ it: inout RPCStream) async throws {
    _ = it.principal as Principal
    _ = it.isEnded as Bool
    _ = it.send(given([UInt8].self), isUrgent: given(Bool.self))
    _ = it.send(given([UInt8].self))
    it.finish()
    it.end(given(RPCStatus.self))
    it.consumed(given(Int.self))
}

func usesRPCStreamHandler<T: RPCStreamHandler>(_ it: inout T) async throws {
    it.streamReceived(given([UInt8].self), on: given(RPCStream.self))
    it.streamFinished(given(RPCStream.self))
    it.streamEnded(given(RPCStatus?.self), on: given(RPCStream.self))
}

func usesRefusalRule(_ it: inout RefusalRule) async throws {
    switch it {
    case .tls: break
    case .protocol: break
    case .certificate: break
    case .time: break
    case .revocation: break
    case .identity: break
    case .cluster: break
    case .role: break
    case .deadline: break
    case .abandoned: break
    case .places: break
    case .failures: break
    }
    _ = RefusalRule(rawValue: given(String.self))
}

func usesServerCall(_ it: inout ServerCall) async throws {
    _ = it.principal as Principal
    _ = it.method as Method
    _ = it.request as [UInt8]
    _ = it.timeout as Duration?
    _ = it.isCancelled as Bool
    it.respond(given([UInt8].self))
    it.fail(given(RPCStatus.self))
}

func usesServiceTable(_ it: inout ServiceTable) async throws {
    _ = ServiceTable()
    it.register(given(Method.self), given(ServiceTable.Handler.self))
    it.registerStream(given(Method.self), given(ServiceTable.StreamHandler.self))
    _ = it.methods as [Method]
}

func usesTransportLimits(_ it: inout TransportLimits) async throws {
    it.maximumConnections = it.maximumConnections as Int
    it.reservedPeerConnections = it.reservedPeerConnections as Int
    it.maximumConnectionsPerAddress = it.maximumConnectionsPerAddress as Int
    it.maximumHandshakes = it.maximumHandshakes as Int
    it.maximumHandshakesPerAddress = it.maximumHandshakesPerAddress as Int
    it.maximumFailedHandshakesPerAddress = it.maximumFailedHandshakesPerAddress as Int
    it.maximumCallsInFlight = it.maximumCallsInFlight as Int
    it.maximumCallsInFlightPerCaller = it.maximumCallsInFlightPerCaller as Int
    it.maximumWaitingCalls = it.maximumWaitingCalls as Int
    it.maximumMessageBytes = it.maximumMessageBytes as Int
    it.maximumPartialBytes = it.maximumPartialBytes as Int
    it.maximumQueuedBytes = it.maximumQueuedBytes as Int
    it.maximumQueuedBytesInAll = it.maximumQueuedBytesInAll as Int
    it.streamCredit = it.streamCredit as Int
    it.handshakeTimeout = it.handshakeTimeout as Duration
    it.keepaliveInterval = it.keepaliveInterval as Duration
    it.keepaliveTimeout = it.keepaliveTimeout as Duration
    it.stallTimeout = it.stallTimeout as Duration
    it.idleTimeout = it.idleTimeout as Duration
    _ = TransportLimits()
    try it.validate()
}

func usesCertificateWatcher(_ it: inout CertificateWatcher) async throws {
    _ = CertificateWatcher(
        given(TLSContext.self), on: given((any Loop).self), every: given(Duration.self), logger: given(Logger.self))
    _ = CertificateWatcher(given(TLSContext.self), on: given((any Loop).self), logger: given(Logger.self))
    it.start(telling: given(((@Sendable (String, Bool) -> Void)?).self))
    it.start()
    it.stop()
    it.reload(given(String.self), completion: given((@Sendable (Result<[DroppedConnection], RaftError>) -> Void).self))
    it.reload(given(String.self))
}

func usesTLSContext(_ it: inout TLSContext) async throws {
    _ = it.principal as Principal
    _ = try TLSContext(given(TLSFiles.self))
    _ = try TLSContext(certificate: given(String.self), key: given(String.self), ca: given(String.self))
    _ = it.certificate as CertificateInfo
    _ = it.status as TLSStatus
    _ = try it.reload()
    _ = TLSContext.now as Int64
}

func usesDroppedConnection(_ it: inout DroppedConnection) async throws {
    _ = it.principal as Principal
    _ = it.reason as String
}

func usesTLSStatus(_ it: inout TLSStatus) async throws {
    it.principal = it.principal as Principal
    it.notBefore = it.notBefore as Int64
    it.notAfter = it.notAfter as Int64
    it.authorityNotAfter = it.authorityNotAfter as Int64
    it.listNextUpdate = it.listNextUpdate as Int64?
    it.revokedCount = it.revokedCount as Int
    it.reloadCount = it.reloadCount as Int
    it.failureCount = it.failureCount as Int
    it.lastFailure = it.lastFailure as String?
    it.droppedCount = it.droppedCount as Int
    it.ownRevocation = it.ownRevocation as String?
    _ = it.problem(now: given(Int64.self))
    _ = TLSStatus.days(until: given(Int64.self), from: given(Int64.self))
}

func usesRevocationPolicy(_ it: inout RevocationPolicy) async throws {
    switch it {
    case .failClosed: break
    case .failOpen: break
    }
    _ = RevocationPolicy(rawValue: given(String.self))
}

func usesTLSFiles(_ it: inout TLSFiles) async throws {
    it.certificate = it.certificate as String
    it.key = it.key as String
    it.ca = it.ca as String
    it.crl = it.crl as String?
    it.revocation = it.revocation as RevocationPolicy
    it.acceptsTLS12 = it.acceptsTLS12 as Bool
    _ = TLSFiles(
        certificate: given(String.self), key: given(String.self), ca: given(String.self), crl: given(String?.self),
        revocation: given(RevocationPolicy.self))
    _ = TLSFiles(certificate: given(String.self), key: given(String.self), ca: given(String.self))
}
