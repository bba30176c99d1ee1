import Foundation
import NIOPosix
import Raft
import RaftClient
import RaftEtcd
import RaftKeyValue
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("A member that must not serve", .live, .timeLimit(.minutes(20)))
struct ServingGateTests {
    /// Every other method of the node's tables must be refused, so a new one is either behind the gate or listed here.
    static let served: Set = [
        "Status", "ChangeMembership", "TransferLeadership", "ReloadCertificates", "AddRevocations", "ReadRevocations",
        "PushSnapshot", "Held", "AcceptState", "ResumeWrites", "ListMembers",
    ]
    /// One would open an outvoted member, and a closed leader refuses the other.
    static let settling = ["AcceptState", "ResumeWrites"]

    let lab: ServiceLab
    init() throws { lab = try ServiceLab() }

    @Test("Every method that could show the state is unavailable, and the status says why", arguments: [false, true])
    func everyMethod(isOutvoted: Bool) async throws {
        var configuration = try lab.configuration()
        if isOutvoted {
            try await lab.withService { _, client in _ = try await client.put([1], [1]) }
            try ServingMarks(in: configuration.data).set(isOutvoted: true)
            var generator = RandomSource(seed: .random(in: 0...UInt64.max))
            let error = #expect(throws: RaftError.self) {
                try OfflineRecovery(data: configuration.data, using: &generator)
            }
            #expect(error?.message.contains("may be wrong") == true)
        } else {
            (configuration.firstStart, configuration.members) = (.join, nil)
        }
        let service = try await NodeService.start(configuration, logger: lab.logger)
        let endpoint = "127.0.0.1:\(service.port)"
        for (role, purpose) in [(Role.client, Purpose.client), (.admin, .admin)] {
            let tls = try TLSContext(
                certificate: lab.directory.file("\(role).pem"), key: lab.directory.file("\(role)-key.pem"),
                ca: lab.directory.file("ca.pem"))
            let connection = try await RPCConnection.connect(
                to: endpoint, tls: tls, purpose: purpose, on: MultiThreadedEventLoopGroup.singleton,
                timeout: .seconds(60))
            let methods = service.methods.filter { $0.purpose == purpose && $0.roles.contains(role) }
            #expect(methods.count > 8)
            for method in methods {
                if isOutvoted, Self.settling.contains(where: { method.name.hasSuffix("/" + $0) }) { continue }
                var status: RPCStatus?
                do throws(RPCStatus) { _ = try await connection.call(method, [], timeout: .seconds(60)) } catch {
                    status = error
                }
                if status?.message.hasSuffix("is a stream") == true {
                    let end = StreamEnd()
                    connection.open(method, end).send([0xFF])
                    status = await end.status
                }
                let isRefused = status?.code == .unavailable && status?.detail?.outcome == .nothingHappened
                #expect(isRefused != Self.served.contains { method.name.hasSuffix("/" + $0) }, "\(method.name)")
            }
            await connection.close()
        }
        let admin = try lab.client("admin", service)
        let reason = try await admin.status(of: endpoint).unavailableReason
        #expect(reason?.contains(isOutvoted ? "another state" : "not caught up") == true)
        await admin.close()
        await service.stop()
        _ = await service.untilEnded()
    }

    @Test("An initial member that has met no leader shows etcd's clients nothing, but counts as alive")
    func etcd() async throws {
        let lab = try await EtcdLab(id: 1, of: [1, 2])
        let (_, seen) = lab.watch(EtcdWatchRequest(.single([1]), startRevision: 1))
        var request = EtcdRangeRequest(.single([1]))
        request.isSerializable = true
        let code = Locked<RPCStatus.Code?>(nil)
        lab.store.range(request, for: lab.caller) { result in code.withLock { $0 = result.failure?.code } }
        #expect(code.withLock { $0 } == .unavailable)
        try await lab.answer { lab.store.probe(isSerializable: true, for: lab.caller, answer: $0) }
        try await eventually("the watch ends") { seen.end != nil }
        #expect(seen.begin == nil && seen.end == .failed(EtcdError.stopped))
        await lab.stop()
    }

    @Test("The mark of an orderly stop counts once, for its own log, and not with a changed byte")
    func servedMark() throws {
        let (marks, end) = (ServingMarks(in: lab.directory.file("")), LogID(term: 2, index: 19))
        let url = URL(fileURLWithPath: lab.directory.file("served"))
        try marks.leave(servedThrough: 17, logEnd: end)
        let bytes = try Data(contentsOf: url)
        #expect(try marks.take(logEnd: end) == .served(through: 17))
        #expect(try marks.take(logEnd: end) == .withinLog)
        try bytes.write(to: url)
        #expect(try marks.take(logEnd: LogID(term: 2, index: 20)) == .withinLog)
        for offset in bytes.indices {
            var changed = bytes
            changed[offset] ^= 1
            try changed.write(to: url)
            #expect(try marks.take(logEnd: end) == .withinLog)
        }
    }

    @Test("A state can be rebuilt from a whole log or an intact snapshot, and from nothing else")
    func source() async throws {
        try await lab.withService { service, client in
            _ = try await client.put([1], [UInt8](repeating: 7, count: 4000))
            let admin = try lab.client("admin", service)
            _ = try await admin.triggerSnapshot(of: "127.0.0.1:\(service.port)")
            await admin.close()
        }
        let data = lab.directory.file("data")
        func isUsable(purged: LogIndex) -> Bool {
            var source = RebuildSource(in: data, purged: purged)
            return (try? source.verify(because: "")) != nil
        }
        #expect(isUsable(purged: 2) && !isUsable(purged: 1000))
        let url = URL(fileURLWithPath: try #require(try SnapshotDirectory.inspect(data, verifies: false).first).path)
        var bytes = try Data(contentsOf: url)
        bytes[1000] ^= 1
        try bytes.write(to: url)
        #expect(isUsable(purged: 0) && !isUsable(purged: 2))
    }

    @Test("A snapshot that does not read back as it was written never counts as one")
    func readBack() throws {
        let writer = try SavedSnapshot.write(lab.directory.file("copy"), replacing: false)
        try writer.write([UInt8](repeating: 7, count: 2 << 20)[...])
        let names = try FileManager.default.contentsOfDirectory(atPath: lab.directory.file(""))
        let name = try #require(names.first { !$0.hasSuffix(".pem") })
        let file = try #require(FileHandle(forWritingAtPath: lab.directory.file(name)))
        try file.seek(toOffset: 1000)
        try file.write(contentsOf: [8])
        try file.close()
        let last = LogID(term: 1, index: 1)
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 1), number: 1), last: last,
            configuration: try #require(try lab.configuration().members), configurationID: last, bootstrap: nil,
            byteCount: writer.byteCount, checksum: writer.checksum)
        let error = #expect(throws: RaftError.self) { try writer.commit(manifest) }
        #expect(error?.code == .corrupt)
        #expect(!FileManager.default.fileExists(atPath: lab.directory.file("copy")))
    }

    @Test("A node that has shown more than its log holds needs a leader at every start, until the log has it again")
    func markBeyondLog() throws {
        let marks = ServingMarks(in: lab.directory.file(""))
        try marks.leave(servedThrough: 17, logEnd: LogID(term: 2, index: 17))
        #expect(try marks.take(logEnd: LogID(term: 2, index: 9)) == .beyondLog)
        #expect(try marks.take(logEnd: LogID(term: 2, index: 16)) == .beyondLog)
        #expect(try marks.take(logEnd: LogID(term: 2, index: 18)) == .withinLog)
        #expect(!FileManager.default.fileExists(atPath: lab.directory.file("served")))
    }

    @Test("A node whose state is closed, as while a snapshot waits for room, counts as alive")
    func closedState() async throws {
        let lab = try await EtcdLab()
        // The entries of the start must be applied before the state is closed.
        _ = try await lab.put([1])
        try await lab.answer { (answer: @escaping EtcdAnswer<Void>) in
            lab.store.look(.linearizable, lab.caller, answer) { try $0.close() }
        }
        try await lab.answer { lab.store.probe(isSerializable: true, for: lab.caller, answer: $0) }
        await lab.stop()
    }

    @Test("The quota of a member without a vote is always refused with the reason")
    func learnerQuota() {
        let gate = QuotaGate()
        #expect(([4, 4, 5] as [NodeID]).map { gate.refusal(of: $0)?.isEmpty } == [false, false, false])
    }
}
