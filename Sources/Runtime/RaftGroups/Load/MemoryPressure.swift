package import Raft
internal import Synchronization

/// The hosts that lack memory. Every replica stores what its leader accepts, so a leader heeds all hosts of its group.
/// Safe to use on any thread.
package final class MemoryPressure: Sendable {
    /// Why a group refuses messages.
    package struct Shortage: Equatable, Sendable {
        package let host: NodeID
        package let isExhausted: Bool
    }

    private struct Report {
        let level: MemoryLevel
        let time: Instant
    }

    /// How long a silent host's last report stays in force.
    static let reportLifetime = Duration.seconds(10)

    /// What this host says in its beats; nil until it has started all replicas and measured.
    package let ownLevel = Locked<MemoryLevel?>(nil)
    /// The last reports of the hosts that lack memory.
    private let reports = Locked<[NodeID: Report]>([:])
    private let hasReports = Atomic(false)

    /// Cheap enough for each call.
    package var isAnyHostShort: Bool { hasReports.load(ordering: .relaxed) }

    /// - Parameter level: nil leaves the host's last report in force.
    func note(_ level: MemoryLevel?, of host: NodeID, now: Instant) {
        reports.withLock { reports in
            if let level { reports[host] = level == .enough ? nil : Report(level: level, time: now) }
            if !reports.isEmpty { reports = reports.filter { now - $0.value.time < Self.reportLifetime } }
            hasReports.store(!reports.isEmpty, ordering: .relaxed)
        }
    }

    /// Nil if the group on these hosts accepts everything.
    package func shortage(among hosts: [NodeID]) -> Shortage? {
        reports.withLock { reports in
            let short = hosts.filter { reports[$0] != nil }
            let exhausted = short.filter { reports[$0]?.level == .exhausted }
            // A group outlives a minority, so one host with a leak must stop none of its messages.
            for (lacking, isExhausted) in [(exhausted, true), (short, false)] where 2 * lacking.count >= hosts.count {
                return lacking.first.map { Shortage(host: $0, isExhausted: isExhausted) }
            }
            return nil
        }
    }
}
