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

    let running = Locked<[ObjectIdentifier: TrapScope]>([:])
    /// By their numbers, how often the holds of hangs were seen.
    fileprivate let ages = Locked<[UInt64: Int]>([:])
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
        if suspect.count == Self.holdCount || suspect.count == Self.endlessCount {
            let number = traps.ledger.drawNumber()
            suspect.holds.append(number)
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

extension TrapLedger {
    /// Call it after each ``HangWatch/interval``; it may wait for the disk. A member can miss the end of a hang, such as
    /// behind a snapshot. So it forgets the first hold when the second must long have come.
    package func forgetOldHangs() {
        let numbers = held.filter { $0.subject.failure == .hang }.map(\.number)
        let old = hangs.ages.withLock { ages in
            ages = Dictionary(numbers.map { ($0, (ages[$0] ?? 0) + 1) }) { first, _ in first }
            return ages.filter { $0.value > 2 * HangWatch.endlessCount }
        }
        if !old.isEmpty { change { $0.removeAll { old[$0.number] != nil } } }
    }
}
