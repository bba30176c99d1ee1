import NIOPosix
import Raft
import RaftClient
import RaftEtcd
import RaftEtcdClient
import RaftKeyValueModel
import RaftTransport
import TestSupport
import Testing

@testable import RaftCommand

/// A cluster in memory.
private final class MemoryTarget: ImportTarget {
    struct State {
        var entries: [[UInt8]: KeyValue] = [:]
        var leases: [UInt64: UInt64] = [:]
        /// The keys that each transaction has changed.
        var transactions: [Set<String>] = []
        var keptAlive: Set<UInt64> = []
        var revision: UInt64 = 1
        /// The number of transactions before each raise of the revision.
        var raises: [Int] = []
        var enforcesPermissions = false
    }
    let state = Locked(State())

    var keys: [String: String] {
        state.withLock { state in
            Dictionary(
                uniqueKeysWithValues: state.entries.values.map {
                    (String(decoding: $0.key, as: UTF8.self), String(decoding: $0.value, as: UTF8.self))
                })
        }
    }

    func read(_ query: KeyQuery) async throws(RaftClientError) -> KeyQueryResult {
        state.withLock { state in
            let all = state.entries.values.filter { query.range.contains($0.key) }
                .sorted { $0.key.lexicographicallyPrecedes($1.key) }
            let limit = query.limit.map { Int($0) } ?? 7
            return KeyQueryResult(
                entries: Array(all.prefix(limit)), hasMore: all.count > limit, count: UInt64(all.count),
                revision: state.revision)
        }
    }

    func raiseRevision(to revision: UInt64) async throws(RaftClientError) {
        state.withLock { state in
            state.revision = revision
            state.raises.append(state.transactions.count)
        }
    }

    func write(_ transaction: NestedTransaction) async throws(RaftClientError) {
        try state.withLock { state throws(RaftClientError) in
            var changed: Set<String> = []
            for step in transaction.then {
                switch step.kind {
                case .put(let put):
                    guard case .id(let lease) = put.lease, lease == 0 || state.leases[lease] != nil else {
                        throw RaftClientError(.refused, "there is no such lease")
                    }
                    state.entries[put.key] = KeyValue(
                        key: put.key, value: put.value ?? [], revision: 1, lease: lease == 0 ? nil : lease)
                    changed.insert(String(decoding: put.key, as: UTF8.self))
                case .delete(let range, _):
                    state.entries = state.entries.filter { !range.contains($0.key) }
                    changed.insert(String(decoding: range.from, as: UTF8.self))
                case .grant(let lease, let milliseconds): state.leases[lease] = milliseconds
                case .read, .transaction: throw RaftClientError(.refused, "not in this test")
                }
            }
            if !changed.isEmpty { state.transactions.append(changed) }
        }
    }

    func leases() async throws(RaftClientError) -> [LeaseSummary] {
        state.withLock { $0.leases.map { LeaseSummary(id: $0.key, milliseconds: $0.value, keyCount: 0) } }
    }

    func enforcesPermissions() async throws(RaftClientError) -> Bool { state.withLock { $0.enforcesPermissions } }

    func keepAlive(_ lease: UInt64) async throws(RaftClientError) -> Bool {
        state.withLock { state in
            state.keptAlive.insert(lease)
            return state.leases[lease] != nil
        }
    }
}

/// A clock on which pauses take no time.
private final class QuickClock: ClientClock {
    private let time = Locked(Duration.zero)
    var now: Duration { time.withLock { $0 } }
    func pause(_ duration: Duration) async throws {
        try await Task.sleep(for: .milliseconds(2))
        time.withLock { $0 += .milliseconds(20) }
    }
    func waitOut(_ duration: Duration) async throws { try await pause(duration) }
}

/// An import from a scripted etcd.
private struct ImportLab {
    let etcd: ScriptedEtcd
    let target = MemoryTarget()
    let lines = Locked<[String]>([])

    func job(_ settings: EtcdImport.Settings = .init(), endpoints: [String] = []) throws -> EtcdImport {
        let source = EtcdClient(
            endpoints: try (endpoints + [etcd.endpoint]).map { try EtcdEndpoint($0, isEncrypted: false) }, tls: nil,
            user: nil, on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(60))
        var settings = settings
        settings.timeout = .seconds(60)
        return EtcdImport(from: source, to: target, settings, clock: QuickClock()) { [lines] line in
            lines.withLock { $0.append(line) }
        }
    }

    func until(_ isSo: () -> Bool) async throws {
        while !isSo() { try await Task.sleep(for: .milliseconds(1)) }
    }

    func untilReported(_ text: String) async throws {
        try await until { lines.withLock { $0.contains { $0.contains(text) } } }
    }
}

@Suite("Importing a running etcd", .live, .timeLimit(.minutes(20)))
struct EtcdImportTests {
    private func withLab(_ body: (ImportLab) async throws -> Void) async throws {
        let lab = ImportLab(etcd: try await ScriptedEtcd.start())
        do { try await body(lab) } catch {
            await lab.etcd.stop()
            throw error
        }
        await lab.etcd.stop()
    }

    @Test("Nothing is copied from an etcd that checks permissions until the cluster does too")
    func protected() async throws {
        try await withLab { lab in
            lab.etcd.commit(["a": "1"])
            lab.etcd.state.withLock { $0.checksPermissions = true }
            var settings = EtcdImport.Settings()
            settings.endsWhenCaughtUp = true
            let job = try lab.job(settings)
            let failure = await #expect(throws: Failure.self) { try await job.run() }
            #expect(failure?.code == .refused)
            #expect(lab.target.keys.isEmpty && lab.target.state.withLock { $0.raises.isEmpty })
            lab.target.state.withLock { $0.enforcesPermissions = true }
            _ = try await lab.job(settings).run()
            #expect(lab.target.keys == ["a": "1"])
        }
    }

    @Test("Keys, leases and later changes are copied; a transaction stays one; the end comes when asked for")
    func whole() async throws {
        try await withLab { lab in
            lab.etcd.state.withLock { $0.leases[7] = 60 }
            lab.etcd.commit(["a": "1", "b": "2"])
            lab.etcd.commit(["c": "3"], lease: 7)
            let job = try lab.job()
            async let summary = job.run()
            try await lab.untilReported("every change of etcd is copied")
            #expect(lab.target.keys == ["a": "1", "b": "2", "c": "3"])
            let lease = lab.target.state.withLock { ($0.leases, $0.entries[Array("c".utf8)]?.lease) }
            #expect(lease.0 == [7: 60_000] && lease.1 == 7)
            #expect(lab.target.state.withLock { $0.revision > 1 << 40 && $0.raises == [0] })

            lab.etcd.commit(["b": nil, "d": "4"])
            try await lab.until { lab.target.keys["d"] != nil }
            #expect(lab.target.state.withLock { $0.transactions.last } == ["b", "d"])
            for _ in 0..<2 { try job.stop() }
            let result = try await summary
            #expect(lab.lines.withLock { lines in lines.count { $0.contains("once more") } } == 1, "said once")
            #expect(result.revision == 4 && result.keyCount == 3)
            #expect(lab.target.keys == ["a": "1", "c": "3", "d": "4"])
        }
    }

    @Test("When etcd compacts what is being read, the copy begins again, and writes nothing twice")
    func compacted() async throws {
        try await withLab { lab in
            for number in 100..<1000 { lab.etcd.commit(["k\(number)": "1"]) }
            lab.etcd.state.withLock { state in
                state.beforeLaterPage = { number, state in
                    guard number == 2 else { return }
                    state.commit(["k100": nil])
                    state.compactedRevision = state.revision - 1
                }
            }
            var settings = EtcdImport.Settings()
            settings.endsWhenCaughtUp = true
            let summary = try await lab.job(settings).run()
            #expect(summary.keyCount == 899 && lab.target.keys.count == 899 && lab.target.keys["k100"] == nil)
            #expect(lab.lines.withLock { $0.contains { $0.contains("compacted") } })
            let writes = lab.target.state.withLock { $0.transactions.flatMap { $0 } }
            #expect(writes.count == 901, "every key once, and the removal of k100")
        }
    }

    @Test("An endpoint that does not answer is passed over, and a lost connection loses no change")
    func reconnected() async throws {
        try await withLab { lab in
            let dead = try await ScriptedEtcd.start()
            dead.state.withLock { $0.refusesConnections = true }
            lab.etcd.commit(["a": "1"])
            let job = try lab.job(endpoints: [dead.endpoint])
            async let summary = job.run()
            try await lab.untilReported("every change of etcd is copied")
            lab.etcd.dropConnections()
            lab.etcd.commit(["a": "2", "b": "2"])
            try await lab.until { lab.target.keys == ["a": "2", "b": "2"] }
            try job.stop()
            #expect(try await summary.keyCount == 2)
            await dead.stop()
        }
    }

    @Test("When etcd compacts changes while the connection is lost, all keys are compared again")
    func compactedChanges() async throws {
        try await withLab { lab in
            lab.etcd.commit(["a": "1", "b": "1"])
            let job = try lab.job()
            async let summary = job.run()
            try await lab.untilReported("every change of etcd is copied")
            lab.etcd.state.withLock { state in
                state.watches = []
                state.commit(["a": nil, "c": "1"])
                state.compactedRevision = state.revision
                state.commit(["d": "1"])
            }
            lab.etcd.dropConnections()
            try await lab.until { lab.target.keys == ["b": "1", "c": "1", "d": "1"] }
            try job.stop()
            #expect(try await summary.keyCount == 3)
        }
    }

    @Test("An etcd that comes back with another history ends the import, which removes nothing", arguments: [0, 9])
    func wentBack(newChangeCount: Int) async throws {
        try await withLab { lab in
            for value in ["1", "2", "3"] { lab.etcd.commit(["a": value, "b": value]) }
            let job = try lab.job()
            let running = Task { try await job.run() }
            try await lab.untilReported("every change of etcd is copied")
            lab.etcd.state.withLock { state in
                (state.events, state.revision, state.watches) = ([], 1, [])
                for _ in 0..<newChangeCount { state.commit(["z": "0"]) }
            }
            lab.etcd.dropConnections()
            let failure = await #expect(throws: Failure.self) { try await running.value }
            #expect(failure?.message.contains("it has lost data") == true)
            #expect(lab.target.keys == ["a": "3", "b": "3"])
        }
    }

    @Test(
        "An etcd that is restored with a higher revision ends the import, which removes nothing",
        arguments: [(10, 3), (1000, 20), (1_000_000_000_000, nil)] as [(Int64, UInt64?)])
    func bumped(by bump: Int64, commitIndex: UInt64?) async throws {
        try await withLab { lab in
            lab.etcd.commit(["old": "1"])
            lab.etcd.commit(["newer": "1"])
            let job = try lab.job()
            let failure = await #expect(throws: Failure.self) {
                async let summary = job.run()
                try await lab.untilReported("every change of etcd is copied")
                lab.etcd.state.withLock { state in
                    state.events.removeLast()
                    state.revision += bump
                    (state.compactedRevision, state.commitIndex, state.watches) = (state.revision - 1, commitIndex, [])
                }
                lab.etcd.dropConnections()
                _ = try await summary
            }
            #expect(failure?.message.contains("restored from a backup") == true)
            #expect(lab.target.keys == ["old": "1", "newer": "1"])
        }
    }

    @Test("An import from the cluster itself is refused")
    func itself() async throws {
        try await withLab { lab in
            var settings = EtcdImport.Settings()
            settings.ownClusterID = 1
            let failure = await #expect(throws: Failure.self) { try await lab.job(settings).run() }
            #expect(failure?.message.hasPrefix("--etcd names this cluster itself") == true)
        }
    }

    @Test("A later change that cannot be copied ends the import with the reason")
    func laterFailure() async throws {
        try await withLab { lab in
            lab.etcd.commit(["a": "1"])
            let job = try lab.job()
            let failure = await #expect(throws: Failure.self) {
                async let summary = job.run()
                try await lab.untilReported("every change of etcd is copied")
                lab.etcd.commit([String(repeating: "k", count: 8193): "1"])
                _ = try await summary
            }
            #expect(failure?.message.contains("the key has 8193 bytes") == true)
        }
    }

    @Test("Keys that exist already are an error, unless they may be replaced; then those that etcd lacks are removed")
    func present() async throws {
        try await withLab { lab in
            lab.etcd.commit(["a": "1"])
            try await lab.target.write(NestedTransaction(then: [.put(Array("z".utf8), [1])]))
            var settings = EtcdImport.Settings()
            settings.endsWhenCaughtUp = true
            let failure = await #expect(throws: Failure.self) { try await lab.job(settings).run() }
            #expect(failure?.code == .refused && failure?.message.contains("--replace") == true)
            settings.replaces = true
            _ = try await lab.job(settings).run()
            #expect(lab.target.keys == ["a": "1"])
        }
    }

    @Test("An import that continues another one keeps its leases alive, and writes nothing")
    func continued() async throws {
        try await withLab { lab in
            lab.etcd.state.withLock { $0.leases[7] = 60 }
            lab.etcd.commit(["a": "1"], lease: 7)
            var settings = EtcdImport.Settings()
            settings.endsWhenCaughtUp = true
            _ = try await lab.job(settings).run()
            let writeCount = lab.target.state.withLock { $0.transactions.count }
            settings.endsWhenCaughtUp = false
            settings.replaces = true
            let job = try lab.job(settings)
            async let summary = job.run()
            try await lab.until { lab.target.state.withLock { $0.keptAlive == [7] } }
            try await lab.untilReported("every change of etcd is copied")
            try job.stop()
            #expect(try await summary.keyCount == 1)
            #expect(lab.target.state.withLock { $0.transactions.count } == writeCount)
        }
    }

    @Test("With a prefix, other keys are neither copied nor removed, and their changes do not delay the end")
    func prefix() async throws {
        try await withLab { lab in
            lab.etcd.commit(["a/1": "1", "b/1": "1"])
            try await lab.target.write(NestedTransaction(then: [.put(Array("z".utf8), [1])]))
            var settings = EtcdImport.Settings()
            settings.range = KeyRange(prefix: Array("a/".utf8))
            settings.endsWhenCaughtUp = true
            lab.etcd.commit(["b/2": "2"])
            _ = try await lab.job(settings).run()
            #expect(Set(lab.target.keys.keys) == ["a/1", "z"])
        }
    }

    @Test("A survey counts the keys, names those that are too large, and writes nothing")
    func survey() async throws {
        try await withLab { lab in
            lab.etcd.commit(["a": "1", String(repeating: "k", count: 8193): "2"])
            lab.etcd.commit(["c": "3"], lease: 7)
            let survey = try await lab.job().survey()
            #expect(survey.keyCount == 3 && survey.leaseCount == 1 && survey.revision == 3)
            #expect(survey.problemCount == 1 && survey.text.contains("the key has 8193 bytes, the limit is 8192"))
            #expect(survey.text.contains("  \(String(repeating: "k", count: 100))…: "), "\(survey.text)")
            #expect(lab.target.keys.isEmpty)
            let failure = await #expect(throws: Failure.self) { try await lab.job().run() }
            #expect(failure?.message.contains("--skip-oversized") == true)
        }
    }

    @Test("A survey says what would happen to the keys of the cluster, and that nothing was written")
    func surveyText() async throws {
        try await withLab { lab in
            #expect(
                try await lab.job().survey().text
                    == "etcd has 0 keys with 0 bytes and 0 leases at revision 1\nnothing was written, because this was a dry run\n"
            )
            lab.etcd.commit(["a": "1"])
            try await lab.target.write(NestedTransaction(then: [.put(Array("z".utf8), [1])]))
            for replaces in [false, true] {
                var settings = EtcdImport.Settings()
                settings.replaces = replaces
                let fate = replaces ? "they will be" : "the import needs --replace: they are then"
                #expect(
                    try await lab.job(settings).survey().text == """
                        etcd has 1 key with 2 bytes and 0 leases at revision 2
                        this cluster already has 1 key in the same range; \(fate) overwritten, or removed if etcd does not have them
                        this cluster accepts every key of etcd
                        nothing was written, because this was a dry run

                        """)
            }
        }
    }
}
