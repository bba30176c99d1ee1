import RaftKeyValue
import Testing

@testable import RaftProcess
@testable import RaftServer

@Suite("Metrics of users")
struct UserMetricsTests {
    @Test("The metrics say whether permissions are enabled, with each user's use and the limits that are set")
    func page() throws {
        let rules = try AccessRules().applying(.addUser("shop")).applying(.setLimits(user: "shop", [.bytes: 9]))
        let page = ServerMetrics.text(AccessReporter { AccessReport(rules) { _ in [.bytes: 5, .leases: 1] } })
        #expect(
            page.split(separator: "\n").filter { !$0.hasPrefix("#") } == [
                "raft_permissions_enabled 0", #"raft_user_bytes{user="shop"} 5"#, #"raft_user_leases{user="shop"} 1"#,
                #"raft_user_limit_bytes{user="shop"} 9"#,
            ])
        #expect(ServerMetrics.text(AccessReporter { nil }).hasSuffix("raft_permissions_enabled NaN\n"))
    }
}
