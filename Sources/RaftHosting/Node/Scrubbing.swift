internal import Logging
internal import Raft
internal import RaftStorage

/// Runs a ``Scrubber`` on a thread of its own, with its log lines and metrics.
final class Scrubbing: Sendable {
    private let scrubber: Scrubber
    private let thread = ThreadLoop(name: "raft-scrub", isBackground: true)

    var counts: Scrubber.Counts { scrubber.counts }

    init(_ scrubber: Scrubber, disk: any Loop, logger: Logger) {
        self.scrubber = scrubber
        scrubber.start(on: thread, disk: disk) { event in
            switch event {
            case .found(let text): logger.error("\(text)")
            case .repaired(let text): logger.notice("\(text)")
            case .delayed(let text): logger.warning("\(text)")
            }
        }
    }

    deinit { thread.stop() }

    /// Adds its metrics to others.
    func adding(to others: @escaping NodeHost.Gauges) -> NodeHost.Gauges {
        { [weak scrubber] in
            guard let counts = scrubber?.counts else { return others() }
            let own = [
                "scrub_passes": counts.passCount, "scrub_bytes": counts.byteCount,
                "damage_found": counts.foundCount, "damage_repaired": counts.repairedCount,
            ]
            return own.mapValues(Double.init).merging(others()) { $1 }
        }
    }

    func stop() {
        scrubber.stop()
        thread.stop()
    }
}
