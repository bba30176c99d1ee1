import Foundation
import TestSupport
import Testing

@Suite("What commands say about permissions", .long, .processes, .timeLimit(.minutes(20)))
struct PermissionReportTests {
    @Test("Status, inspect and restore say whether permissions are enabled, and a grant warns about a star")
    func reports() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("/shop/a", "1")
        try await eventually("a rule is set") {
            try await cluster.run("auth", "grant", "shop", "/shop/", "write").code == 0
        }
        #expect(try await cluster.run("auth", "grant", "shop", "/shop/*", "none").errors.contains("ordinary character"))
        try await cluster.require("auth", "limit", "shop", "--bytes", "100")
        for (verb, words) in [("disable", "apply only after `raft auth enable`"), ("enable", "enabled, with 1 user")] {
            try await cluster.require("auth", verb)
            try await cluster.require("snapshot", "save", verb)
            let texts = [
                try await cluster.require("status"), try await cluster.require("snapshot", "inspect", verb),
                try await cluster.require(
                    "snapshot", "restore", "--supersede", verb, "--id", "1", "--cluster", "test", "--data",
                    "new-\(verb)", "--members",
                    cluster.members),
            ]
            for text in texts { #expect(text.contains(words)) }
        }
        #expect(try await cluster.require("status").contains("user shop is at its limit: 108 B of 100 B"))
    }
}
