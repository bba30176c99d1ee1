internal import Raft
internal import RaftClient
internal import RaftKeyValueModel

/// Writers, readers and a watcher that compare every answer with a ``KeyLedger``. Each runs until it is cancelled.
final class LedgerClients: Sendable {
    struct Counts {
        var (writes, reads, events, refusals) = (0, 0, 0, 0)
    }

    /// Written before permissions are enabled, and forbidden from then on.
    private static let secret = "secret"
    private static let pageLength = 20

    let counts = Locked(Counts())
    private let ledger = Locked(KeyLedger())
    private let client: KeyValueClient
    private let addresses: [String]

    init(_ client: KeyValueClient, addresses: [String]) { (self.client, self.addresses) = (client, addresses) }

    func fill() async throws {
        _ = try await client.put(Self.secret, "for nobody")
        try await withThrowingTaskGroup { group in
            for first in 0..<32 {
                group.addTask {
                    for number in stride(from: first, to: KeyLedger.keyCount, by: 32) {
                        try await self.advance(number, to: 1)
                    }
                }
            }
            try await group.waitForAll()
        }
    }

    // MARK: Writes

    /// Writes those keys whose number leaves this remainder. Most are written rarely, so that old files stay needed.
    func write(_ remainder: Int, of count: Int, every interval: Duration, seed: UInt64) async throws {
        var random = RandomSource(seed: seed)
        let own = Array(stride(from: remainder, to: KeyLedger.keyCount, by: count))
        while true {
            try await Task.sleep(for: interval)
            let number = own[Int(random.next() % UInt64(random.next() % 20 == 0 ? own.count : own.count / 10))]
            let version = ledger.withLock { $0.known[number] }
            if KeyLedger.value(number, version) != nil { try await advance(number, to: version + 1) }
            guard KeyLedger.value(number, .max) != nil, random.next() % 10 == 0 else { continue }
            if (try? await client.compareAndSwap(KeyLedger.key(number), expecting: .absent, []))?.isSwapped == true {
                throw ChaosFailure("key \(number) was created a second time")
            }
        }
    }

    /// Repeats a write until it has happened. Its comparison keeps it from happening twice.
    private func advance(_ number: Int, to version: UInt64) async throws {
        ledger.withLock { $0.send(number, version) }
        let key = KeyLedger.key(number)
        let before = version == 1 ? nil : KeyLedger.value(number, version - 1)
        var mayHaveHappened = false
        while true {
            do {
                let revision =
                    if let value = KeyLedger.value(number, version) {
                        try await client.compareAndSwap(key, expecting: before.map { .value($0) } ?? .absent, value)
                            .revision
                    } else {
                        try await client.delete(key).revision
                    }
                guard revision != nil || mayHaveHappened else {
                    throw ChaosFailure(
                        "a write did not find version \(version - 1) of key \(number), which was acknowledged")
                }
                break
            } catch let error as RaftClientError {
                if [.refused, .notAuthorized].contains(error.code) {
                    throw ChaosFailure("a write was refused: \(error)")
                }
                mayHaveHappened = mayHaveHappened || error.outcome == .unknown
                try await Task.sleep(for: .milliseconds(20))
            }
        }
        ledger.withLock { $0.learn(number, version) }
        counts.withLock { $0.writes += 1 }
    }

    // MARK: Reads

    /// Reads at one node. Its local reads must never go back, and it must never show the forbidden key.
    func read(at id: Int, seed: UInt64) async throws {
        var random = RandomSource(seed: seed)
        var shown = [UInt64](repeating: 1, count: KeyLedger.keyCount)
        while true {
            try await Task.sleep(for: .milliseconds(25))
            let pageCount = KeyLedger.keyCount / Self.pageLength / (random.next() % 2 == 0 ? 1 : 10)
            let first = Int(random.next() % UInt64(pageCount)) * Self.pageLength
            if let versions = try await page(from: first, at: id, locallyAfter: random.next() % 4 == 0 ? nil : shown) {
                shown.replaceSubrange(first..<first + Self.pageLength, with: versions)
            }
            do {
                _ = try await client.query(KeyQuery(KeyRange(prefix: Self.secret)), .local, onlyAt: addresses[id - 1])
                throw ChaosFailure("node \(id) has answered a read that the permissions forbid")
            } catch let error as RaftClientError {
                if error.code == .notAuthorized { counts.withLock { $0.refusals += 1 } }
            }
        }
    }

    /// Returns the versions of some keys; nil if the node does not answer.
    ///
    /// - Parameter shown: what the node has shown before; nil for a linearizable read.
    private func page(from first: Int, at id: Int, locallyAfter shown: [UInt64]?) async throws -> [UInt64]? {
        let (least, numbers) = (shown ?? ledger.withLock { $0.known }, first..<first + Self.pageLength)
        let query = KeyQuery(KeyRange(from: KeyLedger.key(first), upTo: KeyLedger.key(numbers.upperBound)))
        guard
            let result = try? await client.query(
                query, shown == nil ? .linearizable : .local, onlyAt: addresses[id - 1])
        else { return nil }
        let source = "a \(shown == nil ? "linearizable" : "local") read at node \(id)"
        var entries = result.entries[...]
        let versions = try numbers.map { number in
            let entry = entries.first?.key == KeyLedger.key(number) ? entries.popFirst() : nil
            return try judge(number, entry, least: least[number], by: source)
        }
        guard entries.isEmpty else { throw ChaosFailure("\(source) shows keys that were not asked for") }
        counts.withLock { $0.reads += 1 }
        return versions
    }

    private func judge(_ number: Int, _ entry: KeyValue?, least: UInt64, by source: String) throws -> UInt64 {
        let found = entry.map { ($0.version, $0.value) }
        let version = try ledger.withLock { $0 }.judge(number, found: found, least: least, by: source)
        ledger.withLock { $0.learn(number, version) }
        return version
    }

    /// Reads every key from a node's own state.
    func audit(_ id: Int) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        for first in stride(from: 0, to: KeyLedger.keyCount, by: Self.pageLength) {
            while try await page(from: first, at: id, locallyAfter: nil) == nil {
                guard .now < deadline else { throw ChaosFailure("node \(id) does not show its keys within 60 s") }
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    /// A watch must report each version of a key once, in order. One that ends with an error is begun anew.
    func watch() async throws {
        while true {
            var reported: [Int: UInt64] = [:]
            do {
                let watch = try await client.watch(KeyRange(prefix: KeyLedger.prefix))
                for try await case .change(let change) in watch {
                    guard let number = KeyLedger.number(of: change.key) else {
                        throw ChaosFailure("a watch shows a key that nobody wrote")
                    }
                    let version = try judge(number, change.entry, least: 1, by: "a watch")
                    if let last = reported.updateValue(version, forKey: number), version != last + 1 {
                        throw ChaosFailure(
                            "a watch shows version \(version) of key \(number) right after version \(last)")
                    }
                    counts.withLock { $0.events += 1 }
                }
            } catch is RaftClientError {}
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}
