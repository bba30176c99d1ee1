/// Measures the memory of a host of actors, publishes its `MemoryLevel`, and frees what it can while that is short.
///
/// It measures four times a second. While a group refuses messages, it also refuses those of `host.actor`, a repetition
/// of an applied message still gets its reply, and each batch of messages costs a linearizable read.
final class MemoryMonitor<Engine: ServingEngine>: Sendable {
    private struct State {
        /// Nil where the system does not tell.
        var use: MemoryUse?
        var systemLimit: Int?
        var isTrimming = false
    }

    private let replicas: LocalReplicas<Engine>
    private let pressure: MemoryPressure
    private let chosenLimit: Int?
    private let logger: Logger
    private let system: ProcessSystem
    private let state: Locked<State>

    init(
        _ replicas: LocalReplicas<Engine>, _ pressure: MemoryPressure, _ system: ProcessSystem, chosenLimit: Int?,
        logger: Logger
    ) {
        self.replicas = replicas
        self.pressure = pressure
        self.chosenLimit = chosenLimit
        self.logger = logger
        self.system = system
        state = Locked(State(systemLimit: system.memoryLimit()))
    }

    private var level: MemoryLevel { pressure.ownLevel.withLock { $0 } ?? .enough }

    var gauges: [String: Double] {
        guard let use = state.withLock({ $0.use }) else { return [:] }
        return [
            "host_memory_needed_bytes": Double(use.neededBytes), "host_memory_limit_bytes": Double(use.limit),
            "host_memory_is_short": level == .enough ? 0 : 1,
        ]
    }

    /// Call it once all replicas have started. It ends with the services.
    func start(on services: any ProcessServices) {
        services.every(.seconds(1), atOnce: true) { [replicas] in replicas.measureStates() }
        services.every(.milliseconds(250), atOnce: false) { [self] in measure() }
        services.every(.seconds(2), atOnce: false) { [self, thread = services.fileLoop] in freeMemory(on: thread) }
        // A container can be resized while it runs.
        services.every(.seconds(10), atOnce: false) { [state, system] in
            guard let limit = system.memoryLimit() else { return }
            state.withLock { $0.systemLimit = limit }
        }
    }

    private func measure() {
        guard let residentBytes = system.residentBytes(), let systemLimit = state.withLock({ $0.systemLimit })
        else { return }
        let sizes = replicas.all.values.compactMap(\.stateSize)
        let use = MemoryUse(
            residentBytes: residentBytes, decodingBytes: sizes.reduce(0) { $0 + $1.decodingBytes },
            replicaCount: sizes.count, systemLimit: systemLimit, chosenLimit: chosenLimit)
        state.withLock { $0.use = use }
        let last = level
        let next = use.level(after: last)
        pressure.ownLevel.withLock { $0 = next }
        if next != last { report(next, use) }
    }

    private func report(_ level: MemoryLevel, _ use: MemoryUse) {
        let figures =
            "this host uses \(use.residentBytes >> 20) MiB, needs \(use.neededBytes >> 20) MiB with snapshots and starts, and has a limit of \(use.limit >> 20) MiB"
        switch level {
        case .enough: logger.notice("there is enough memory again: \(figures)")
        case .short:
            logger.warning(
                "memory is short: \(figures). Its groups refuse new actors and keys; add memory or hosts, or remove actors"
            )
        case .exhausted:
            logger.error(
                "memory is nearly used up: \(figures). A group refuses all messages once half of its hosts say so; add memory"
            )
        }
    }

    private func freeMemory(on thread: any Loop) {
        if level == .short { dropRemovedActors() }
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

    /// Removed actors stay in their pages until a snapshot, and a group that refuses messages may never get to one.
    private func dropRemovedActors() {
        let worthwhile = replicas.all.valuesByKey.filter { node in
            guard let size = node.stateSize else { return false }
            return size.removedBytes > size.actors.bytes / 16
        }
        // One at a time, because a snapshot takes memory first. At random, because that of one group may keep failing.
        var generator = system
        worthwhile.randomElement(using: &generator)?.raft.triggerSnapshot { _ in }
    }
}

extension HostConfiguration {
    /// Keeps the entries in flight from filling a small host of actors. A value other than the default stays.
    mutating func fitEntries(intoSystemLimit systemLimit: Int?) {
        guard layout != nil, maximumMemoryBytes == HostConfiguration().maximumMemoryBytes else { return }
        let limit = min(systemLimit ?? .max, memoryLimitBytes ?? .max)
        maximumMemoryBytes = min(maximumMemoryBytes, max(limit / 4, 32 << 20))
    }
}
