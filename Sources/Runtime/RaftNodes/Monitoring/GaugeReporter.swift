internal import CoreMetrics
internal import RaftProcess

/// Reads a program's gauges from a node's state, and keeps a backend of swift-metrics equal to the last reading.
final class GaugeReporter<Machine: StateMachine>: Sendable {
    static var interval: Duration { .seconds(10) }

    private let gauges: NodeOptions<Machine>.Gauges
    private let backend: any MetricsFactory
    /// Updates the backend, so that no command waits for that.
    private let loop: any Loop
    /// Nil after ``stop()``.
    private let shown = Locked<[StateGauge.Series: Gauge]?>([:])

    init(_ gauges: @escaping NodeOptions<Machine>.Gauges, to backend: any MetricsFactory, on loop: any Loop) {
        self.gauges = gauges
        self.backend = backend
        self.loop = loop
    }

    /// Measures from now until the services close. Does nothing if nobody collects metrics.
    static func start(
        _ gauges: @escaping NodeOptions<Machine>.Gauges, of node: RaftNode<Machine>, _ shared: SharedServices
    ) {
        guard let backend = shared.programMetricsBackend else { return }
        let reporter = GaugeReporter(gauges, to: backend, on: shared.thread(named: "raft-gauges"))
        shared.every(interval, atOnce: true) { [weak node] in node.map(reporter.measure) }
        shared.onClose { reporter.stop() }
    }

    private func measure(_ node: RaftNode<Machine>) {
        // A trap in the program's closure holds it like a query, and so cannot end every member again and again.
        let scope = BatchScope(count: 1, node.traps) { _ in
            TrapSubject(.query, key: "(gauges)", text: "the gauges of the state")
        }
        // A node that serves no reads shows no gauges, instead of old ones.
        let wait = StateWait(.local, timeout: Self.interval / 2) { [self] _ in post([]) }
        node.state.add(wait) { [self] machine, _ in
            guard wait.settle() else { return true }
            let isHeld = scope.refusal(at: 0) != nil
            post(isHeld ? [] : scope.run(refusingThrough: nil, isWatched: true) { gauges(machine) })
            return true
        }
    }

    private func post(_ reading: [StateGauge]) { loop.post(Block { [self] in show(reading) }) }

    func show(_ reading: [StateGauge]) {
        let values = Dictionary(reading.map { ($0.series, $0.value) }) { $1 }
        shown.withLock { shown in
            guard let former = shown else { return }
            // First, so that their places are free.
            for (series, gauge) in former where values[series] == nil { gauge.destroy() }
            shown = [:]
            for (series, value) in values {
                // Made anew each time, because the backend may have room for one that it has left out.
                let labels = series.labels.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
                let gauge = Gauge(label: series.name, dimensions: labels, factory: backend)
                gauge.record(value)
                shown?[series] = gauge
            }
        }
    }

    /// Removes all gauges from the backend.
    func stop() {
        for gauge in (shown.withLock { $0.take() } ?? [:]).values { gauge.destroy() }
    }
}
