internal import Benchmarking

/// The results of `groups`.
struct GroupsReport: Codable, Sendable {
    struct Busy: Codable, Sendable {
        var groups: Int
        var writesPerSecond: Double
        var rateRange: ClosedRange<Double>
        var cpuMicrosecondsPerWrite: Double
        var cpuRange: ClosedRange<Double>
        var peers: [PeerFigures]
        /// For one group: the rate of `withRaftNode`.
        var singleNodes: Double?
    }
    /// Each figure is that of the host with the highest.
    struct Idle: Codable, Sendable {
        var groups, threads, sockets, files: Int
        var creationSeconds, percentOfCore, kibibytesPerReplica: Double
    }
    struct Loss: Codable, Sendable {
        var hangs: Bool
        var seconds: Double
        var range: ClosedRange<Double>?
    }
    struct Log: Codable, Sendable {
        var writes: Int
        /// The largest size of the first host's log in each half of the time.
        var firstMebibytes, secondMebibytes: Double
    }

    /// The times after the start count from its end.
    struct Restart: Codable, Sendable {
        var groups: Int
        var percentAllowed, startSeconds, firstCallSeconds, calmSeconds, restingPercent, leaderlessPercent: Double
    }

    var restarts: [Restart] = []
    var busy: [Busy] = []
    var idle: [Idle] = []
    var losses: [Loss] = []
    var log: Log?

    var text: String {
        var writes = TextTable(
            ["BUSY GROUPS", "WRITES/S", "CPU µs/WRITE"] + (busy.first?.peers.flatMap(\.header) ?? []) + [
                "withRaftNode", "RATIO",
            ])
        for row in busy {
            writes.add(
                [
                    "\(row.groups)", shown(row.writesPerSecond, in: row.rateRange),
                    shown(row.cpuMicrosecondsPerWrite, in: row.cpuRange),
                ]
                    + row.peers.flatMap(\.cells)
                    + [shown(row.singleNodes), shown(row.singleNodes.map { row.writesPerSecond / $0 })])
        }
        var use = TextTable([
            "IDLE GROUPS", "CREATED IN S", "THREADS", "SOCKETS", "OTHER FILES", "% OF A CORE", "KiB/REPLICA",
        ])
        for row in idle {
            use.add([
                "\(row.groups)", shown(row.creationSeconds), "\(row.threads)", "\(row.sockets)", "\(row.files)",
                shown(row.percentOfCore), shown(row.kibibytesPerReplica),
            ])
        }
        var lines = losses.map {
            "the host that leads 1,000 groups \($0.hangs ? "hangs" : "is killed"): all take writes after \(shown($0.seconds, in: $0.range)) s\n"
        }
        if let log {
            lines.append(
                "\(log.writes) writes to one group beside 999 idle ones: the log has at most \(shown(log.firstMebibytes)) MiB in the first half, and \(shown(log.secondMebibytes)) MiB in the second\n"
            )
        }
        for row in restarts {
            lines.append(
                "\(row.groups) groups with \(shown(row.percentAllowed)) % of a core start in \(shown(row.startSeconds)) s, take the first writes \(shown(row.firstCallSeconds)) s later, and rest after \(shown(row.calmSeconds)) s; without a limit they use \(shown(row.restingPercent)) % at rest, and \(shown(row.leaderlessPercent)) % without a majority\n"
            )
        }
        return (busy.isEmpty ? "" : writes.text) + (idle.isEmpty ? "" : use.text) + lines.joined()
    }
}
