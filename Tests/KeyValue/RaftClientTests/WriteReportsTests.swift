import Raft
import RaftTransport
import Testing

@testable import RaftClient
@testable import RaftRouting

@Suite("Reports of a client's writes", .timeLimit(.minutes(20)))
struct WriteReportsTests {
    @Test("Each write is reported once, and there is at most one report a second")
    func interval() {
        var reports = WriteReports()
        #expect(reports.take(now: .zero) == nil)
        reports.noteWrite()
        #expect(reports.take(now: .zero) == 1)
        for _ in 0..<5 { reports.noteWrite() }
        #expect(reports.take(now: .milliseconds(999)) == nil)
        #expect(reports.take(now: .seconds(1)) == 5)
        #expect(reports.take(now: .seconds(2)) == nil)
    }

    @Test("A leader that does not use reports gets none for five minutes, but the next leader does")
    func unwanted() {
        var reports = WriteReports()
        reports.noteUnwanted(now: .zero)
        reports.noteWrite()
        #expect(reports.take(now: .seconds(299)) == nil)
        reports.noteWrite()
        #expect(reports.take(now: .seconds(300)) == 1)
        reports.noteUnwanted(now: .seconds(300))
        reports.noteNewLeader()
        reports.noteWrite()
        #expect(reports.take(now: .seconds(301)) == 1)
    }

    @Test("A leader that is about as near as the nearest node gets no report", arguments: [(900, false), (9000, true)])
    func distance(microseconds: Int, isReported: Bool) {
        var directory = EndpointDirectory(endpoints: ["a", "b"])
        directory.leads("a")
        _ = directory.survey(
            [("a", .open(roundTrip: .microseconds(microseconds))), ("b", .open(roundTrip: .microseconds(100)))],
            now: .zero)
        directory.reports.noteWrite()
        #expect(directory.nearest == "b")
        #expect((directory.takeReport(now: .zero) != nil) == isReported)
    }

    /// A client that writes to a distant leader "1" until that has got a report. Node "2" is near.
    private func reportingClient(
        _ answer: Result<ReportWritesResponse, RPCStatus>
    ) async throws -> (client: KeyValueClient, write: () async throws -> Void, reports: Locked<[ReportWritesRequest]>) {
        let cluster = FakeCluster()
        let reports = Locked<[ReportWritesRequest]>([])
        cluster.measure("1", .milliseconds(60))
        cluster.measure("2", .microseconds(200))
        cluster.node("1") { method, request, _ throws(RPCStatus) in
            guard method.id == ClientMethods.reportWrites.id else {
                return PutResult(revision: 1, previousRevision: nil).encoded()
            }
            let report = try ReportWritesRequest(decoding: request)
            reports.withLock { $0.append(report) }
            return try answer.get().encoded()
        }
        cluster.node("2") { _, _, _ throws(RPCStatus) in throw .notLeader(1, at: "1") }
        let client = cluster.client(["1", "2"])
        let write = {
            _ = try await client.put([1], [2])
            cluster.pass(.milliseconds(400))
            try await Task.sleep(for: .milliseconds(1))
        }
        while reports.withLock({ $0.isEmpty }) { try await write() }
        return (client, write, reports)
    }

    @Test("A client tells a distant leader which member is near")
    func reported() async throws {
        let (client, write, reports) = try await reportingClient(.success(ReportWritesResponse(isWanted: true)))
        while reports.withLock({ $0.count < 3 }) { try await write() }
        #expect(reports.withLock { $0 }.allSatisfy { $0.nearest == 2 && (1...4).contains($0.count) })
        await client.close()
    }

    @Test("A client stops its reports if the leader does not want them")
    func refused() async throws {
        let (client, _, _) = try await reportingClient(.success(ReportWritesResponse(isWanted: false)))
        let later = client.clock.now + .seconds(2)
        try await until {
            var reports = client.router.directory.withLock { $0.reports }
            reports.noteWrite()
            return reports.take(now: later) == nil
        }
        await client.close()
    }
}
