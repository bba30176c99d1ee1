import ArgumentParser
import RaftKeyValueModel
import Testing

@testable import RaftAdminTool
@testable import RaftCommand

@Suite("raft auth limit and usage")
struct AuthLimitTests {
    @Test("A limit is a positive number, a size, or none")
    func options() throws {
        #expect(
            try AuthLimit.parse(["a", "--bytes", "2MiB", "--leases", "none"]).limits() == [.bytes: 2 << 20, .leases: 0])
        for bad in [[], ["--bytes", "0"], ["--bytes", "99999999999GiB"], ["--bytes", "1MB"], ["--watches", "1KiB"]] {
            #expect(throws: (any Error).self) { try AuthLimit.parse(["a"] + bad) }
        }
    }

    @Test("The status names a user at its limit, even among more users than a report holds")
    func notes() throws {
        var rules = AccessRules()
        for number in 0...AccessReport.maximumUserCount { rules.users["u\(number)"] = .init() }
        rules.users["u0"]?.limits = [.bytes: 1024, .leases: 2, .watches: 5]
        #expect(AccessReport(rules).state.hasSuffix("the rules of 5001 users apply only after `raft auth enable`"))
        rules.isEnforced = true
        let report = try AccessReport(decoding: AccessReport(rules) { _ in [.bytes: 2048, .leases: 2] }.encoded()[...])
        #expect(
            report.notes == [
                "permissions are enabled, with 5001 users", "user u0 is at its limit: 2 KiB of 1 KiB, 2 of 2 leases",
            ])
        #expect(report.users.count == AccessReport.maximumUserCount)
    }
}
