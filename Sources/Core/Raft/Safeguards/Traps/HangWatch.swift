internal import Synchronization

/// Finds a program's code that does not return, and keeps it from stopping the other members.
///
/// Code outside an entry, such as a query, would be repeated at each of them. So they are asked to refuse it for as long as
/// it runs here. If it blocks the replica, they also take over the clients and the leadership.
package final class HangWatch: Sendable {
    package struct Hang: Equatable, Sendable {
        package let cluster: String
        package let text: String
        let blocksReplica: Bool
    }

    private struct Suspect {
        let scope: TrapScope
        var finding: TrapScope.Finding?
        /// The call of a batch at which it was last seen.
        var position: Int?
        /// How often it was seen at the same work.
        var count = 0
        /// The numbers of the notes that hold it.
        var holds: [UInt64] = []

        var isOutsideEntries: Bool { scope.isOnOneThread && finding?.entry == nil && activity != .state }
        private var activity: TrapSubject.Activity { finding?.subject.activity ?? .state }

        func hasMoved(to new: TrapScope.Finding?, at newPosition: Int?) -> Bool {
            guard position == newPosition else { return true }
            guard let finding else { return false }
            return finding.subject != new?.subject || finding.entry != new?.entry
        }

        var hang: Hang? {
            guard let (subject, entry) = finding, count >= HangWatch.hangCount else { return nil }
            let place = entry.map { " (entry \($0))" } ?? ""
            return Hang(
                cluster: scope.traps.cluster, text: subject.after(.hang).report + place,
                blocksReplica: scope.blocksReplica)
        }
    }

    package static let interval = Duration.milliseconds(500)
    /// Before a client repeats a query, which it does after two seconds.
    static let holdCount = 3
    static let hangCount = 7
    /// After half a minute. Hosts that hang together end a further ten seconds apart.
    static let endlessCount = 60
    /// A note is repeated after this many looks, and counts for long enough to outlast an election.
    static let repeatCount = 6
    static let noteLifetime = Duration.seconds(10)

    let running = Locked<[ObjectIdentifier: TrapScope]>([:])
    /// When the last note about each hang has arrived, by its number.
    let heardAt = Locked<[UInt64: Duration]>([:])
    private let suspects = Locked<[ObjectIdentifier: Suspect]>([:])

    package var all: [Hang] {
        suspects.withLock { $0.values.filter { !$0.scope.isOver.load(ordering: .relaxed) }.compactMap(\.hang) }
    }

    /// Code that only a restart ends, and that the next process would not run again.
    package var endless: Hang? {
        suspects.withLock { suspects in
            suspects.values.first {
                $0.isOutsideEntries && $0.count >= Self.endlessCount + 20 * $0.scope.traps.turn.load(ordering: .relaxed)
            }?.hang
        }
    }

    /// Call it after each ``interval``, on one thread. Returns what has just been found to hang.
    package func look() -> [Hang] {
        var (earlier, next) = (suspects.withLock { $0 }, [ObjectIdentifier: Suspect]())
        for (key, scope) in running.withLock({ $0 }) {
            var suspect = earlier.removeValue(forKey: key) ?? Suspect(scope: scope)
            // Nearly all code ends before the second look, and so needs no name.
            let finding = suspect.count == 0 ? nil : scope.finding
            let position = scope.progress?.position
            if suspect.hasMoved(to: finding, at: position) {
                release(suspect)
                suspect = Suspect(scope: scope)
            }
            suspect.finding = finding
            suspect.position = position
            suspect.count += 1
            if suspect.isOutsideEntries { contain(&suspect) }
            next[key] = suspect
        }
        for suspect in earlier.values { release(suspect) }
        suspects.withLock { $0 = next }
        return next.values.filter { $0.count == Self.hangCount }.compactMap(\.hang)
    }

    private func contain(_ suspect: inout Suspect) {
        guard let subject = suspect.finding?.subject.after(suspect.count < Self.endlessCount ? .hang : .endlessHang)
        else { return }
        let traps = suspect.scope.traps
        let isNew = suspect.count == Self.holdCount || suspect.count == Self.endlessCount
        if isNew { suspect.holds.append(traps.ledger.drawNumber()) }
        if let number = suspect.holds.last, isNew || suspect.count.isMultiple(of: Self.repeatCount) {
            traps.send(.hold(number: number, build: traps.ledger.build, subject)) { _ in }
        }
        if suspect.count == Self.hangCount, suspect.scope.blocksReplica { traps.retire(because: subject.report) }
    }

    private func release(_ suspect: Suspect) {
        guard !suspect.holds.isEmpty else { return }
        if suspect.count >= Self.hangCount, suspect.scope.blocksReplica { suspect.scope.traps.retire(because: nil) }
        for number in suspect.holds { suspect.scope.traps.withdraw(number) }
    }
}
