internal import Foundation

/// Callers that take some actors in turn, and each wait for their answer.
struct Load {
    struct Cost: Encodable {
        var count: Int
        /// Calls a second.
        var rate: Double
        /// Processor time for each call.
        var microseconds: Double
    }

    private let callerCount: Int
    private let ids: [String]
    private let processes: [Int32]

    /// - Parameter others: the processes whose time counts beside that of this one.
    init(callerCount: Int, actors: some Sequence<Int>, others: [Int32] = []) {
        self.callerCount = callerCount
        ids = actors.map { "user-\($0)" }
        processes = others + [getpid()]
    }

    func measure(
        for duration: Duration, _ call: @escaping @Sendable (_ id: String) async throws -> Int
    ) async throws -> Cost {
        let start = ContinuousClock.now
        let used = try processorSeconds(of: processes)
        let count = Double(try await run(for: duration, call))
        return Cost(
            count: Int(count), rate: count / ((.now - start) / .seconds(1)),
            microseconds: try (processorSeconds(of: processes) - used) * 1e6 / count)
    }

    private func run(
        for duration: Duration, _ call: @escaping @Sendable (String) async throws -> Int
    ) async throws -> Int {
        let end = ContinuousClock.now + duration
        return try await sum(ofTasks: callerCount) { caller in
            var count = 0
            repeat {
                // One more than the number of callers, so that none stays with one actor.
                _ = try await call(ids[(caller + count * (callerCount + 1)) % ids.count])
                count += 1
            } while .now < end
            return count
        }
    }
}

/// Adds up the time in user and kernel mode, the 14th and 15th field of each process's status.
func processorSeconds(of processes: [Int32]) throws -> Double {
    let ticks = try processes.flatMap { process in
        let status = try String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8)
        return status.drop { $0 != ")" }.split(separator: " ").dropFirst(12).prefix(2).compactMap { Double($0) }
    }
    return ticks.reduce(0, +) / Double(sysconf(Int32(_SC_CLK_TCK)))
}
