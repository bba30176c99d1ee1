package import Logging
package import Raft

/// Measures the memory of a node or a host whose state or keys are in memory, and logs when its `MemoryLevel` changes.
package final class MemoryMeter: KeyRoom {
    /// What follows from a lack of memory, and what to do about it.
    package struct Advice: Sendable {
        let noun: String
        let whenShort: String
        let whenExhausted: String

        package static let host = Advice(
            noun: "host", whenShort: "Its groups refuse new actors and keys; add memory or hosts, or remove actors",
            whenExhausted: "A group refuses all messages once half of its hosts say so; add memory")
        static let node = Advice(
            noun: "node",
            whenShort:
                "A snapshot may get it killed, and it may refuse new idempotency keys; add memory, or remove data",
            whenExhausted: "The system is about to kill it; add memory")
    }

    private struct State {
        /// Nil where the system does not tell.
        var use: MemoryUse?
        var level = MemoryLevel.enough
        var systemLimit: Int?
        var isTrimming = false
    }

    private let system: ProcessSystem
    private let chosenLimit: Int?
    private let advice: Advice
    private let logger: Logger
    private let state: Locked<State>

    package init(_ system: ProcessSystem, chosenLimit: Int? = nil, advice: Advice, logger: Logger) {
        self.system = system
        self.chosenLimit = chosenLimit
        self.advice = advice
        self.logger = logger
        state = Locked(State(systemLimit: system.memoryLimit()))
    }

    /// Empty before the first measurement.
    package var gauges: [String: Double] {
        guard let use = state.withLock({ $0.use }) else { return [:] }
        return ["host_memory_needed_bytes": Double(use.neededBytes), "host_memory_limit_bytes": Double(use.limit)]
    }

    /// By the last measurement.
    package func hasRoom(besideKeyBytes keyBytes: Int) -> Bool {
        state.withLock { $0.use?.hasRoom(besideKeyBytes: keyBytes, at: $0.level) ?? true }
    }

    /// Follows the limit, and gives freed memory back so that it does not count. It ends with the services.
    package func start(on services: any ProcessServices) {
        services.every(.seconds(2), atOnce: false) { [self, thread = services.fileLoop] in trim(on: thread) }
        // A container can be resized while it runs.
        services.every(.seconds(10), atOnce: false) { [state, system] in
            guard let limit = system.memoryLimit() else { return }
            state.withLock { $0.systemLimit = limit }
        }
    }

    /// Returns the new level; nil where the system does not tell.
    @discardableResult
    package func measure(replicaCount: Int = 1, decodingBytes: Int = 0) -> MemoryLevel? {
        guard let residentBytes = system.residentBytes(), let systemLimit = state.withLock({ $0.systemLimit })
        else { return nil }
        let use = MemoryUse(
            residentBytes: residentBytes, decodingBytes: decodingBytes, replicaCount: replicaCount,
            systemLimit: systemLimit, chosenLimit: chosenLimit)
        let last = state.withLock { $0.level }
        let next = use.level(after: last)
        state.withLock { state in
            state.use = use
            state.level = next
        }
        if next != last { report(next, use) }
        return next
    }

    private func report(_ level: MemoryLevel, _ use: MemoryUse) {
        let figures =
            "this \(advice.noun) uses \(use.residentBytes >> 20) MiB, needs \(use.neededBytes >> 20) MiB with snapshots and starts, and has a limit of \(use.limit >> 20) MiB"
        switch level {
        case .enough: logger.notice("there is enough memory again: \(figures)")
        case .short: logger.warning("memory is short: \(figures). \(advice.whenShort)")
        case .exhausted: logger.error("memory is nearly used up: \(figures). \(advice.whenExhausted)")
        }
    }

    private func trim(on thread: any Loop) {
        let trims = state.withLock { state in
            guard state.use?.isWorthTrimming == true, !state.isTrimming else { return false }
            state.isTrimming = true
            return true
        }
        guard trims else { return }
        thread.post(
            Block { [state, system] in
                system.trimMemory()
                state.withLock { $0.isTrimming = false }
            })
    }
}
