/// Measures the memory of a host of actors, publishes its `MemoryLevel`, and frees what it can while that is short.
///
/// It measures four times a second. While a group refuses messages, it also refuses those of `host.actor`, a repetition
/// of an applied message still gets its reply, and each batch of messages costs a linearizable read.
final class MemoryMonitor<Engine: ServingEngine>: Sendable {
    private let replicas: LocalReplicas<Engine>
    private let pressure: MemoryPressure
    private let system: ProcessSystem
    private let meter: MemoryMeter

    init(
        _ replicas: LocalReplicas<Engine>, _ pressure: MemoryPressure, _ system: ProcessSystem, chosenLimit: Int?,
        logger: Logger
    ) {
        self.replicas = replicas
        self.pressure = pressure
        self.system = system
        meter = MemoryMeter(system, chosenLimit: chosenLimit, advice: .host, logger: logger)
    }

    private var level: MemoryLevel { pressure.ownLevel.withLock { $0 } ?? .enough }

    var gauges: [String: Double] {
        var gauges = meter.gauges
        if !gauges.isEmpty { gauges["host_memory_is_short"] = level == .enough ? 0 : 1 }
        return gauges
    }

    /// Call it once all replicas have started. It ends with the services.
    func start(on services: any ProcessServices) {
        services.every(.seconds(1), atOnce: true) { [replicas] in replicas.measureStates() }
        services.every(.milliseconds(250), atOnce: false) { [self] in measure() }
        services.every(.seconds(2), atOnce: false) { [self] in if level == .short { dropRemovedActors() } }
        meter.start(on: services)
    }

    private func measure() {
        let sizes = replicas.all.values.compactMap(\.stateSize)
        let decodingBytes = sizes.reduce(0) { $0 + $1.decodingBytes }
        guard let next = meter.measure(replicaCount: sizes.count, decodingBytes: decodingBytes) else { return }
        pressure.ownLevel.withLock { $0 = next }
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
