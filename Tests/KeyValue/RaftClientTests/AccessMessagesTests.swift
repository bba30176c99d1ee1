import Raft
import RaftTransport
import Testing

@testable import RaftClient

@Suite("The messages about permissions")
struct AccessMessagesTests {
    private let grant = AccessChange.confine(user: "a", [1], .read)

    @Test("A grant begins with the plain rule, which is all that a node of 0.8.0 reads")
    func change() throws {
        let bytes = ChangeAccessRequest(grant).encoded()
        #expect(bytes.starts(with: ChangeAccessRequest(.setPrefix(user: "a", [1], .read)).encoded()))
        #expect(try ChangeAccessRequest(decoding: bytes).change == grant)
    }

    @Test("The rules begin with a form that a client of 0.8.0 reads", arguments: [false, true])
    func rules(hasLimits: Bool) throws {
        var confined = try AccessRules().applying(grant)
        if hasLimits { confined = try confined.applying(.setLimits(user: "a", [.leases: 1])) }
        for rules in [confined, try confined.applying(.disable)] {
            let bytes = ReadAccessResponse(rules).encoded()
            #expect(rules.withoutScope.encoded().first == (hasLimits ? 2 : 1))
            #expect(bytes.starts(with: ReadAccessResponse(rules.withoutScope).encoded()))
            #expect(try ReadAccessResponse(decoding: bytes).rules == rules)
        }
    }

    @Test("A report says whose rules apply, and whose wait")
    func report() throws {
        let rules = try AccessRules().applying(grant).applying(.addUser("b"))
        let report = AccessReport(rules) { _ in [.leases: 1] }
        #expect(try AccessReport(decoding: report.encoded()[...]) == report)
        #expect(
            report.state
                == "in force for 1 user: every other client may use every key; the rules of 1 user apply only after `raft auth enable`"
        )
    }
}
