internal import Raft

/// Flips one bit at a time on one member's disk, at every byte of its log, vote and snapshots, and checks the cluster.
///
/// No acknowledged data may be lost, no read may be wrong, and a quorum of the other members must serve requests.
///
/// All runs are equal up to the flip: three members write, read and make snapshots. Then a bit on the leader's disk
/// flips, either while the node is stopped and about to start again, or while it runs.
package struct BitFlips: Sendable {
    /// The state of the node when the bit flips.
    package enum Moment: String, CaseIterable, Sendable {
        case stopped, running
    }

    package struct Place: Hashable, Sendable {
        package var file: String
        package var offset: Int
    }

    package struct Report: Sendable {
        package var moment: Moment
        package var file: String
        package var byteCount: Int
        /// The number of bytes that were tried.
        package var placeCount = 0
        /// How often the node reported damage, and stopped or did not start.
        package var refusedCount = 0
        /// How often the node continued to serve, because the byte did not matter or another copy repaired it.
        package var survivedCount = 0
        package var faults: [String] = []
    }

    private let seed: UInt64
    private let eventsBefore: Int
    private let eventsAfter: Int

    package init(seed: UInt64 = 1, eventsBefore: Int = 3500, eventsAfter: Int = 1000) {
        self.seed = seed
        self.eventsBefore = eventsBefore
        self.eventsAfter = eventsAfter
    }

    private func simulation() throws -> Simulation {
        var profile = SimulationProfile(seed: seed, nodeCount: 3, name: .calm)
        profile.segmentBytes = 8 << 10
        profile.makesSnapshots = true
        profile.configuration.snapshotPolicy = SnapshotPolicy(entryCount: 50, logBytes: nil)
        profile.configuration.maximumKeptEntries = 100
        return try Simulation(seed: seed, profile: profile, faults: [])
    }

    /// The leader's files at the moment of the flip, with their sizes.
    package func files() throws -> [(name: String, byteCount: Int)] {
        let simulation = try simulation()
        var files: [(String, Int)] = []
        try simulation.run(events: eventsBefore, then: { files = $0.damageableFiles }, events: 0)
        guard !files.isEmpty else {
            throw Violation(invariant: "L1", text: "there is no leader after \(eventsBefore) events")
        }
        return files
    }

    /// Tries every `stride`-th byte of a file, from the first one on, each time with a different bit.
    package func run(_ file: String, _ moment: Moment, every stride: Int = 1) throws -> Report {
        let byteCount = try files().first { $0.name == file }?.byteCount ?? 0
        var report = Report(moment: moment, file: file, byteCount: byteCount)
        for offset in Swift.stride(from: 0, to: byteCount, by: stride) {
            report.placeCount += 1
            do {
                if try isRefused(Place(file: file, offset: offset), moment) {
                    report.refusedCount += 1
                } else {
                    report.survivedCount += 1
                }
            } catch { report.faults.append("byte \(offset), bit \(offset % 8): \(error)") }
        }
        return report
    }

    /// Returns whether the node stopped because of damage.
    ///
    /// - Throws: A ``Violation`` if the cluster breaks an invariant.
    private func isRefused(_ place: Place, _ moment: Moment) throws -> Bool {
        let simulation = try simulation()
        var hurt: SimulatedNode?
        try simulation.run(
            events: eventsBefore,
            then: { leader in
                hurt = leader
                if moment == .stopped { leader.crash(losingPower: false) }
                leader.damage(place.file, at: place.offset, bit: place.offset % 8)
                if moment == .stopped { leader.start() }
            }, events: eventsAfter)
        return hurt?.stopReason?.code == .corrupt
    }
}

extension Simulation {
    /// Runs `before` events, applies a change to the leader if there is one, runs `after` more events, and checks the
    /// end.
    fileprivate func run(
        events before: Int, then change: (SimulatedNode) -> Void, events after: Int
    ) throws(Violation) {
        defer { end() }
        begin()
        while scheduler.eventCount < before { try step() }
        if let leader = nodes.first(where: { $0.node?.withStatus(\.role) == .leader }) { change(leader) }
        while scheduler.eventCount < before + after { try step() }
        if after > 0 { try conclude() }
    }
}
