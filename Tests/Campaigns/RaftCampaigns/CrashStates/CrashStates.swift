internal import Raft

/// Enumerates the states that crashes may leave on a node's disk, and starts the storage on each of them (Pillai et
/// al., *All File Systems Are Not Created Equal*, OSDI 2014).
///
/// A script uses the production code of RaftStorage on a simulated disk. The power may fail after every change of the
/// disk. The storage is then opened on every image that ``SimulatedDisk/survivors`` lists. It is a fault if a start is
/// refused, if durable data is lost, if there is data that was never written, or if the store cannot continue.
///
/// The same is done for crashes during these starts. The images for this are evenly chosen among all. Half of them come
/// from processes that ended without a power failure, so that some of the readable data is not durable yet.
package struct CrashStates: Sendable {
    package let script: CrashScript
    package let steps: Int
    /// The maximum number of images to open, evenly chosen among all.
    package let limit: Int
    /// The number of starts in which further crashes are tried, evenly chosen among all.
    package let recoveryCount: Int
    /// Simulates a disk that lies about syncs, to test that this is detected.
    var emptySyncs: SimulatedDisk.EmptySyncs?

    package init(_ script: CrashScript, steps: Int? = nil, limit: Int = .max, recoveryCount: Int = 200) {
        self.script = script
        self.steps = steps ?? script.stepCount
        self.limit = limit
        self.recoveryCount = recoveryCount
    }

    private struct Moment {
        var disk: SimulatedDisk
        var span: Int
        var states: [ExpectedStore]
    }

    /// A crash after the first `moment` changes. `survivors` is nil if only the process ends.
    private struct Crash {
        var moment: Int
        var survivors: CrashSurvivors?
    }

    package func run() -> CrashStateReport {
        var report = CrashStateReport(script: script)
        let moments: [Moment]
        do {
            var disk = SimulatedDisk()
            disk.emptySyncs = emptySyncs
            moments = try record(disk, [ExpectedStore(path: "/data")], seed: 1) { run in
                try script.play(run, steps: steps)
            }
        } catch {
            report.faults.append("the script failed: \(error)")
            return report
        }
        report.changeCount = moments.count - 1
        let (crashes, imageCount) = crashes(among: moments)
        report.imageCount = imageCount
        for crash in Self.spread(crashes, limit) {
            report.startCount += 1
            check(crash, moments, into: &report)
        }
        let deaths = moments.indices.map { Crash(moment: $0, survivors: nil) }
        for crash in Self.spread(crashes, recoveryCount / 2) + Self.spread(deaths, recoveryCount - recoveryCount / 2) {
            report.recoveryCount += 1
            crashAgain(after: crash, moments, into: &report)
        }
        return report
    }

    /// Returns at most `count` elements, evenly spaced.
    private static func spread<Element>(_ all: [Element], _ count: Int) -> [Element] {
        guard count < all.count else { return all }
        return (0..<count).map { all[$0 * all.count / count] }
    }

    private func record(
        _ disk: SimulatedDisk, _ states: [ExpectedStore], seed: UInt64, _ body: (CrashRecording) throws -> Void
    ) throws -> [Moment] {
        let run = CrashRecording(
            disk, finding: states, segmentBytes: CrashScript.segmentBytes, seed: seed, isRecorded: true)
        try body(run)
        return run.moments().map { Moment(disk: $0.disk, span: $0.span, states: $0.states) }
    }

    /// Returns all crashes, without duplicates that have the same image and the same expected states, and the number of
    /// different images.
    private func crashes(among moments: [Moment]) -> (crashes: [Crash], imageCount: Int) {
        struct Key: Hashable {
            var image: Int
            var span: Int
        }
        var seen: Set<Key> = []
        var images: Set<Int> = []
        var crashes: [Crash] = []
        for (position, moment) in moments.enumerated() {
            let settled = moment.disk.settledHashes
            for survivors in moment.disk.survivors {
                var disk = moment.disk
                disk.crash(leaving: survivors)
                let image = disk.imageHash(settled)
                images.insert(image)
                guard seen.insert(Key(image: image, span: moment.span)).inserted else { continue }
                crashes.append(Crash(moment: position, survivors: survivors))
            }
        }
        return (crashes, images.count)
    }

    private func image(_ crash: Crash, _ moments: [Moment]) -> SimulatedDisk {
        var disk = moments[crash.moment].disk
        if let survivors = crash.survivors { disk.crash(leaving: survivors) } else { disk.beginLifetime() }
        return disk
    }

    private func check(_ crash: Crash, _ moments: [Moment], into report: inout CrashStateReport) {
        do {
            let run = CrashRecording(
                image(crash, moments), finding: moments[crash.moment].states, segmentBytes: CrashScript.segmentBytes,
                seed: 2, isRecorded: false)
            try run.start()
            try run.goOn()
        } catch {
            report.faults.append("\(Self.text(crash, moments)): \(error)")
        }
    }

    /// Starts the storage after a crash, continues, and tries every crash during that.
    private func crashAgain(after crash: Crash, _ moments: [Moment], into report: inout CrashStateReport) {
        let again: [Moment]
        do {
            again = try record(image(crash, moments), moments[crash.moment].states, seed: 3) { run in
                try run.start()
                try run.goOn()
            }
        } catch {
            report.faults.append("\(Self.text(crash, moments)): \(error)")
            return
        }
        var inner = CrashStateReport(script: script)
        for second in crashes(among: again).crashes {
            report.secondStartCount += 1
            check(second, again, into: &inner)
        }
        report.faults += inner.faults.map { "\(Self.text(crash, moments)); during the start after it: \($0)" }
    }

    private static func text(_ crash: Crash, _ moments: [Moment]) -> String {
        let place = "change \(crash.moment) (\(moments[crash.moment].disk.lastChange))"
        return crash.survivors.map { "\(place), crash with \($0)" } ?? "\(place), the process ends"
    }
}

/// The result of one script.
package struct CrashStateReport: Sendable {
    package let script: CrashScript
    /// The number of changes that the script made to the disk.
    package internal(set) var changeCount = 0
    /// The number of different disk images after crashes.
    package internal(set) var imageCount = 0
    /// The number of starts on these images. An image is used again if different states are expected.
    package internal(set) var startCount = 0
    /// The number of starts in which further crashes were tried.
    package internal(set) var recoveryCount = 0
    /// The number of starts after these further crashes.
    package internal(set) var secondStartCount = 0
    /// A description of each fault.
    package internal(set) var faults: [String] = []
}
