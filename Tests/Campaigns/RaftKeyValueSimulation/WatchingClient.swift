internal import Raft
internal import RaftClient
internal import RaftKeyValueModel

/// A client that watches one range after another, and compares all events with the committed changes (I26).
final class WatchingClient: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    let number: Int
    private let client: KeyValueClient
    private let groundTruth: GroundTruth
    private let profile: KeyValueProfile
    private let group: ClientGroup
    private var random: RandomSource

    private var range = KeyRange()
    private var options = WatchOptions()
    /// The client has received all changes in the range through this position. Nil before the first event of a watch
    /// for new changes.
    private(set) var position: ChangePosition?
    /// The last acknowledged revision when the watch began.
    private var floor: UInt64 = 0

    init(
        _ number: Int, client: KeyValueClient, groundTruth: GroundTruth, profile: KeyValueProfile, group: ClientGroup,
        seed: UInt64
    ) {
        self.number = number
        self.client = client
        self.groundTruth = groundTruth
        self.profile = profile
        self.group = group
        random = RandomSource(seed: seed)
    }

    func run() async {
        while true {
            var events: KeyWatch.Iterator
            do throws(RaftClientError) { events = try await begin().makeAsyncIterator() } catch {
                if error.code != .cancelled { groundTruth.fail("I26", "watch \(number) did not begin: \(error)") }
                return
            }
            var isOver = false
            // The last watch stays open until the end of the run.
            var left = group.isResting ? UInt64.max : 1 + random.next() % 60
            while !isOver, left > 0 {
                left -= 1
                do throws(RaftClientError) {
                    group.watching[number]?.waitsSince = groundTruth.now
                    defer { group.watching[number]?.waitsSince = nil }
                    guard let event = try await events.next() else { break }
                    take(event)
                } catch {
                    guard error.code == .compacted else {
                        if error.code == .cancelled { return }
                        groundTruth.fail("I26", "watch \(number) ended: \(error)")
                        return
                    }
                    compacted(error)
                    isOver = true
                }
                if group.isResting {
                    left = .max
                } else if random.next() % 20 == 0 {
                    // Simulate a client that needs a long time for an event.
                    let pause = random.next() % 4 == 0 ? random.next() % profile.longPause : random.next() % 1000
                    do { try await client.clock.pause(.milliseconds(Int64(pause))) } catch { return }
                }
            }
        }
    }

    private func begin() async throws(RaftClientError) -> KeyWatch {
        groundTruth.tally.met(.watchBegan)
        range = profile.range(random.next())
        options.includesPrevious = random.next() % 3 == 0
        floor = groundTruth.acknowledged
        group.watching[number] = ClientGroup.Watching()
        switch random.next() % 4 {
        case 0:
            groundTruth.tally.met(.watchFromPast)
            let revision = floor == 0 ? 0 : random.next() % (floor + 1)
            position = ChangePosition(before: revision)
            return client.watch(range, from: revision, options)
        case 1:
            groundTruth.tally.met(.watchFromPast)
            let some = groundTruth.store.changes
            // Simulate a client that continues after the last change that it has seen.
            guard !some.isEmpty else { fallthrough }
            let change = some[Int(random.next() % UInt64(some.count))]
            position = change.position
            return client.watch(range, after: change.position, options)
        default:
            position = nil
            group.watching[number]?.waitsSince = groundTruth.now
            return try await client.watch(range, options)
        }
    }

    /// Invariant I26: A watch reports each committed change in its range once and in order, whichever nodes serve it. A
    /// revision is reported complete only after its changes. A watch for new changes starts after everything
    /// acknowledged.
    private func take(_ event: WatchEvent) {
        groundTruth.advance()
        guard let here = position else { return takeFirst(event) }
        var next = groundTruth.store.nextChange(after: here, in: range)
        let replaced = options.includesPrevious ? next.flatMap(groundTruth.store.replaced) : nil
        next?.previous = replaced
        switch event {
        case .change(let change):
            groundTruth.tally.met(.change)
            if change.previous != nil { groundTruth.tally.met(.changeWithPrevious) }
            group.watching[number]?.hasTold = true
            guard change == next else {
                return fail("received \(GroundTruth.text(change))", next)
            }
            position = change.position
        case .progress(let revision):
            let end = ChangePosition(revision: revision)
            if let next, next.position <= end { return fail("received progress through \(revision)", next) }
            if revision > groundTruth.store.last {
                groundTruth.fail(
                    "I26",
                    "watch \(number) received progress through \(revision), but only \(groundTruth.store.last) is committed"
                )
            }
            if end < here { fail("received older progress through \(revision)", next) }
            position = end
        }
    }

    /// Handles the first event of a watch for new changes.
    private func takeFirst(_ event: WatchEvent) {
        switch event {
        case .progress(let revision):
            // Every revision after this point is new, so it must include everything that was already acknowledged.
            guard revision >= floor, revision <= groundTruth.store.last else {
                return groundTruth.fail(
                    "I26",
                    "watch \(number) for new changes begins at \(revision); it must be between \(floor), which was already acknowledged, and \(groundTruth.store.last), which is committed"
                )
            }
            position = ChangePosition(revision: revision)
        case .change(let change):
            groundTruth.fail("I26", "watch \(number) received \(GroundTruth.text(change)) before its start position")
        }
    }

    private func fail(_ what: String, _ next: KeyChange?) {
        groundTruth.fail(
            "I26",
            "watch \(number) of \(GroundTruth.text(range)), at \(position.map { "\($0)" } ?? "no position"), \(what); the next change is \(next.map { GroundTruth.text($0) } ?? "not committed yet")"
        )
    }

    /// Invariant I30: A watch or read fails as compacted only if it needs compacted changes.
    private func compacted(_ error: RaftClientError) {
        groundTruth.tally.met(.watchCompacted)
        groundTruth.advance()
        let gone = groundTruth.store.compacted(at: groundTruth.store.last)
        guard let position, position < ChangePosition(revision: gone) else {
            return groundTruth.fail(
                "I30",
                "watch \(number), at \(position.map { "\($0)" } ?? "no position"), failed with \"\(error)\", but the history is compacted only through \(gone)"
            )
        }
    }

    /// Returns what the client has not received yet, or nil if it has received everything and the progress message for
    /// it.
    ///
    /// - Parameter last: The last command when the clients stopped. Nodes may add commands of their own after it.
    func missing(through last: UInt64) -> String? {
        guard let position else { return "its start position" }
        if let next = groundTruth.store.nextChange(after: position, in: range) { return GroundTruth.text(next) }
        // Progress is required even without changes: a client must be able to resume from its last position.
        return position < ChangePosition(revision: last) ? "progress through \(last)" : nil
    }
    var line: String {
        "watch \(number) of \(GroundTruth.text(range)) is at \(position.map { "\($0)" } ?? "no position")"
    }
}
