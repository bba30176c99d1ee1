import NIOCore
import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("The member that executes a call decides about its caller again", .live, .timeLimit(.minutes(20)))
struct CallerCheckTests {
    enum Revocation: CaseIterable {
        case learned, ofIntermediate, inCAFile, inListFile, onHold
    }

    private let lab: TrustLab
    private let member: Principal

    init() throws {
        lab = try TrustLab()
        member = try Principal(cluster: "c", node: 2)
    }

    private func principal(_ forged: Forged) throws -> Principal {
        let chain = try TrustLab.chain(forged).filter { !$0.isSelfSigned } + TrustLab.chain(lab.root)
        var principal = try chain[0].principal()
        principal.origin = CallerOrigin(chain, at: try SocketAddress(ipAddress: "192.0.2.7", port: 99))
        return principal
    }

    /// Returns the caller as the leader decodes it.
    private func forward(_ forged: Forged) throws -> ForwardedCaller? {
        let request = ForwardRequest(
            sender: 2, id: 0, kind: .command, onlyInTerm: nil, timeout: nil,
            caller: ForwardedCaller(try principal(forged), calling: PeerMethods.hello), payload: [])
        let decoded = try PeerCodec.decodeRequest(PeerCodec.encode(.forward(request)))
        return if case .forward(let arrived) = decoded { arrived.caller } else { nil }
    }

    private func start(revoking leaver: Forged, _ revocation: Revocation) throws -> TLSContext {
        let list = try Forge.list(of: lab.team, revoking: [leaver])
        let others = try Forge.list(of: lab.root) + Forge.list(of: lab.platform)
        switch revocation {
        case .learned: return try TLSContext(lab.files, keptLists: Array((list + lab.team.certificatePEM).utf8))
        case .ofIntermediate:
            try lab.write("ca.pem", lab.root.certificatePEM + Forge.list(of: lab.root, revoking: [lab.team]))
        case .inCAFile: try lab.write("ca.pem", lab.root.certificatePEM + list)
        case .inListFile: try lab.write("crl", others + list)
        case .onHold: try lab.write("crl", others + Forge.list(of: lab.team, holding: [leaver]))
        }
        return try lab.start()
    }

    @Test("It refuses what its handshake refuses, and admits a twin", arguments: Revocation.allCases)
    func agrees(revocation: Revocation) async throws {
        let leaver = try lab.leaf("client/app", by: lab.team)
        let twin = try lab.leaf("client/app", by: revocation == .ofIntermediate ? lab.platform : lab.team)
        let tls = try start(revoking: leaver, revocation)
        try await lab.expect(tls, leaver, refused: "revoked")
        try await lab.expect(tls, twin, is: "client/app")

        let audited = Locked<[[CertificateID]]>([])
        let check = CallerCheck([tls]) { caller, _ in audited.withLock { $0.append(caller.origin.certificates) } }
        #expect(check.refusal(of: try forward(leaver), via: 2)?.contains("is revoked") == true)
        #expect(check.refusal(of: try forward(twin), via: 2) == nil)
        let expected = try principal(leaver).origin.certificates
        #expect(audited.withLock { $0 } == [expected])
    }

    @Test("The audit log describes the first caller, also after two relays")
    func audit() throws {
        let first = try principal(lab.leaf("admin/ann", by: lab.team))
        let check = CallerCheck([]) { _, _ in }
        var caller = first
        for _ in 1...2 { caller = try check.admit(caller.uri, origin: caller.origin.encoded, via: member) }
        #expect(caller.origin.fields.map(\.1) == [member.uri] + first.origin.fields.map(\.1))
        #expect(caller.origin.address == "192.0.2.7:99")
    }

    @Test("The certificate of an older member is not passed on as that of its caller")
    func olderMember() throws {
        let older = try principal(lab.leaf("peer/2", by: lab.platform))
        let caller = try CallerCheck([lab.start()]) { _, _ in }.admit("raft://c/client/app", origin: [], via: older)
        #expect(caller.origin.encoded.isEmpty)
    }

    @Test("A damaged origin, and a caller of another cluster, are refused")
    func badInput() {
        let check = CallerCheck([]) { _, _ in }
        #expect(throws: RPCStatus.self) { try check.admit("raft://c/client/app", origin: [10, 200], via: member) }
        #expect(throws: RPCStatus.self) { try check.admit("raft://d/client/app", origin: [], via: member) }
    }
}
