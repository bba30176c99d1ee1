import Raft
import RaftClient
import RaftKeyValue
import RaftServer
import RaftTransport
import Testing

@Suite("Authorisation of forwarded writes")
struct ForwardedCallersTests {
    private let callers = ForwardedCallers(cluster: "test")

    @Test("A forwarded method accepts exactly the roles that may call it directly")
    func matrix() throws {
        for method in ClientMethods.forwarded {
            #expect(method.purpose == .client)
            for role in Role.allCases {
                let name = role == .peer ? "2" : "somebody"
                let caller = try Principal(cluster: "test", role: role, name: name)
                let refusal = callers.refusal(identity: caller.uri, method: method.name)
                #expect((refusal == nil) == method.roles.contains(role), "\(method.name) for \(role)")
                // The same rules as in `AuthorisationTests`.
                #expect((refusal == nil) == AuthorisationTests.rules[method.name]?.contains(role))
            }
        }
    }

    @Test("A forwarded command has no more rights than the caller that its member names")
    func commands() {
        let app = ForwardedCaller(identity: "raft://test/client/app", method: ClientMethods.put.name)
        let admin = ForwardedCaller(identity: "raft://test/admin/app", method: ClientMethods.changeAccess.name)
        let node = ForwardedCaller(identity: "its quota", method: "quota")
        func accepted(_ command: KeyValueCommand, from standing: PeerStanding = .voter) -> [ForwardedCaller] {
            [app, admin, node].filter { caller in
                let request = ForwardRequest(
                    sender: 2, id: 1, kind: .command, onlyInTerm: nil, timeout: nil, caller: caller, payload: [])
                return ForwardedCallers.refusal(of: command, request, from: standing) == nil
            }
        }
        let (put, off) = (KeyValueCommand.put(key: [1], value: []), KeyValueCommand(.changeAccess(.enforce(false))))
        for command in [put, put.by(.unnamed), put.by(.user("app"))] {
            #expect(accepted(command, from: .learner) == [app])
        }
        for command in [off, off.by(.member), off.by(.user("app"))] {
            #expect(accepted(command) == [admin] && accepted(command, from: .learner).isEmpty)
        }
        #expect(accepted(KeyValueCommand(.setQuota(MemberQuota(member: 2, byteCount: 1))).by(.member)) == [node])
        for command in [
            put.by(.member), put.by(.user("pp")), KeyValueCommand(.setQuota(MemberQuota(member: 1, byteCount: 1))),
            KeyValueCommand(.raiseRevision(9)),
        ] {
            #expect(accepted(command).isEmpty)
        }
    }

    @Test("Only writes can be forwarded, whatever the method name and role")
    func otherMethods() {
        let forwarded = Set((ClientMethods.forwarded + [ClientMethods.changeAccess]).map(\.name))
        for name in AuthorisationTests.rules.keys where !forwarded.contains(name) {
            for role in Role.allCases {
                let identity = "raft://test/\(role)/\(role == .peer ? "2" : "somebody")"
                #expect(callers.refusal(identity: identity, method: name) != nil, "\(name)")
            }
        }
        for name in ["", "put", "raft.client.v1.KeyValue/put", "raft.client.v1.KeyValue/Put "] {
            #expect(callers.refusal(identity: "raft://test/client/app", method: name) != nil)
        }
    }

    @Test("A forwarded identity is parsed as strictly as a certificate's, and must be of this cluster")
    func identities() {
        let method = ClientMethods.put.name
        #expect(callers.refusal(identity: "raft://test/client/app", method: method) == nil)
        for identity in [
            "", "app", "raft://other/client/app", "raft://Test/client/app", "raft://test/Client/app",
            "raft://test/client/", "raft://test/client/app/", "raft://test/client/app\0", " raft://test/client/app",
            "raft://test/client/%61pp", "raft://test/superuser/app",
        ] {
            #expect(callers.refusal(identity: identity, method: method) != nil, "\(identity)")
        }
    }
}
