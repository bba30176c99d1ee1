internal import Benchmarking
internal import Raft
internal import RaftClient

/// Fills one member step by step, and measures calls and memory after each step.
struct ScaleRun: Sendable {
    let cluster: ServerCluster
    let options: ScaleCommand

    /// Below a node's limit for one address.
    private static let connectionCount = 90
    /// A node's limit for one transaction.
    private static let keysPerTransaction = 128
    private static let fillerCount = 32
    private static let timeout = Duration.seconds(60)

    private var endpoints: [String] { cluster.running.map(\.address) }

    func report() async throws -> ScaleReport {
        try await cluster.bootstrap([1])
        let client = try cluster.client(endpoints, timeout: Self.timeout)
        _ = try await client.get(FixedKeys.key(0))
        var report = ScaleReport(
            valueSize: options.valueSize, clients: options.clients, bytesPerConnection: try await bytesPerConnection(),
            steps: [])
        let value = [UInt8](repeating: 1, count: options.valueSize)
        for keyCount in try options.keyCounts {
            Output.note("\(keyCount) keys")
            try await fill((report.steps.last?.keys ?? 0)..<keyCount, with: value, client)
            let put = try await measure(keyCount, seed: 1 << 32) { _ = try await client.put($0, value) }
            let get = try await measure(keyCount, seed: 2 << 32) { key in
                guard try await client.get(key)?.value == value else {
                    throw BenchmarkError("key \(String(decoding: key, as: UTF8.self)) has lost its value")
                }
            }
            let usage = try cluster.usage()
            report.steps.append(
                ScaleReport.Step(
                    keys: keyCount, put: put, get: get, anonymousBytes: usage.anonymousBytes,
                    residentBytes: usage.residentBytes))
        }
        await client.close()
        return report
    }

    private func bytesPerConnection() async throws -> Int {
        let before = try cluster.usage().anonymousBytes
        let clients = try (0..<Self.connectionCount).map { _ in try cluster.client(endpoints, timeout: Self.timeout) }
        for client in clients { _ = try await client.get(FixedKeys.key(0)) }
        let after = try cluster.usage().anonymousBytes
        for client in clients { await client.close() }
        return (after - before) / clients.count
    }

    private func fill(_ numbers: Range<Int>, with value: [UInt8], _ client: KeyValueClient) async throws {
        let size = Self.keysPerTransaction
        try await concurrently(Self.fillerCount) { filler in
            let start = numbers.lowerBound + filler * size
            for first in stride(from: start, to: numbers.upperBound, by: Self.fillerCount * size) {
                let part = first..<min(first + size, numbers.upperBound)
                _ = try await client.txn(
                    KeyValueTransaction(then: part.map { .put(key: FixedKeys.key($0), value: value) }))
            }
        }
    }

    private func measure(
        _ keyCount: Int, seed: UInt64, _ call: @escaping @Sendable (_ key: [UInt8]) async throws -> Void
    ) async throws -> ScaleReport.Figures {
        let callsPerClient = options.operations / options.clients
        let (start, before) = (ContinuousClock.now, try cluster.usage().processorTime)
        try await concurrently(options.clients) { client in
            var keys = FixedKeys(count: keyCount, seed: seed + UInt64(client))
            for _ in 0..<callsPerClient { try await call(keys.draw()) }
        }
        let callCount = Double(callsPerClient * options.clients)
        return ScaleReport.Figures(
            perSecond: callCount / ((ContinuousClock.now - start) / .seconds(1)),
            cpuMicrosecondsPerCall: (try cluster.usage().processorTime - before) * 1e6 / callCount)
    }

    private func concurrently(_ count: Int, _ body: @escaping @Sendable (Int) async throws -> Void) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<count { group.addTask { try await body(number) } }
        }
    }
}
