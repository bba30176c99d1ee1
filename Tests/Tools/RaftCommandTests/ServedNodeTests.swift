import RaftKeyValueModel
import RaftServer
import RaftStorage
import Testing

@testable import RaftCommand

@Suite("raft serve")
struct ServedNodeTests {
    private func settings(_ more: [String: String] = [:]) throws -> ProcessSettings {
        let flags = [
            "--id": "2", "--listen": "127.0.0.1:7002", "--data": "d", "--cert": "c", "--key": "k", "--ca": "a",
            "--cluster": "prod",
        ]
        return try ServePlan(.server, SettingValues(flags: flags.merging(more) { $1 }) { _ in nil }).process
    }

    @Test("The flags and ServerConfiguration have the same defaults and limits")
    func defaults() throws {
        var own = ServerConfiguration(
            id: 2, cluster: "prod", listen: "127.0.0.1:7002", data: "d", certificate: "c", key: "k", ca: "a")
        #expect(try "\(ProcessSettings(own))" == "\(settings())")
        own.history = HistoryLimits()
        #expect(try ProcessSettings(own).keyValue == settings(["--history-revisions": "100000"]).keyValue)
        let largest = ServerConfiguration.largestMaximumTransactionCount
        _ = try settings(["--max-txn-operations": "\(largest)"])
        #expect(throws: Failure.self) { try settings(["--max-txn-operations": "\(largest + 1)"]) }
    }

    @Test("The start line names the address once, and the timeouts")
    func startLine() throws {
        #expect(
            ProgramProcess.startLine(try settings(), port: 7002)
                == "node 2 of cluster prod listens on 127.0.0.1:7002; election timeout 1 s to 2 s, heartbeat 100 ms, until the cluster has derived its timers"
        )
        let bounded = try settings(["--heartbeat": "200ms", "--min-election-timeout": "3s"])
        #expect(ProgramProcess.startLine(bounded, port: 1).hasSuffix("election timeout 3 s to 6 s, heartbeat 200 ms"))
        #expect(
            ProgramProcess.startLine(try settings(["--listen": "[::1]:0"]), port: 9).contains("listens on [::1]:9;"))
    }
}
