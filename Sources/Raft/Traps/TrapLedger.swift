internal import Synchronization

/// The traps that a process knows of, for all its replicas, and the program's code that runs at the moment.
package final class TrapLedger: Sendable {
    /// Older ones are forgotten, except those whose entries are still in a log.
    static let maximumCount = 512

    let build: String
    let applied: AppliedMarks?
    /// Returns a number for the calling thread.
    let thread: @Sendable () -> UInt
    /// Hears that the process is about to end because of a trap outside an entry.
    package let onTrap = LockedFunction<Void>()
    package let hangs = HangWatch()
    /// By cluster, the entries that the last process was applying when it ended.
    let unfinished: Locked<[String: LogID]>
    private let state: Locked<(traps: [Trap], random: RandomSource)>
    private let holdsAny = Atomic(false)
    /// Held while the file is written, so that readers of `state` do not wait for the disk.
    private let save: Locked<Saver>
    private struct Saver { let write: @Sendable ([Trap]) -> Bool }

    /// - Parameters:
    ///   - traps: must be durable.
    ///   - save: replaces them, and returns whether that is durable.
    package init(
        _ traps: [Trap], build: String, applied: AppliedMarks?, unfinished: [String: LogID] = [:], seed: UInt64,
        thread: @escaping @Sendable () -> UInt = { 0 }, save: @escaping @Sendable ([Trap]) -> Bool
    ) {
        (self.build, self.applied, self.thread) = (build, applied, thread)
        (self.save, self.unfinished) = (Locked(Saver(write: save)), Locked(unfinished))
        state = Locked((traps, RandomSource(seed: seed)))
        holdsAny.store(traps.contains(where: isHeld), ordering: .releasing)
    }

    var all: [Trap] { state.withLock { $0.traps } }
    package var isHolding: Bool { holdsAny.load(ordering: .acquiring) }
    package var held: [Trap] { isHolding ? all.filter(isHeld) : [] }

    func isHeld(_ trap: Trap) -> Bool { !trap.isReleased && trap.build == build }
    func drawNumber() -> UInt64 { state.withLock { $0.random.next() } }

    /// The trap because of which something must not run.
    func hold(of subject: TrapSubject, in cluster: String, familyLimit: Int, ignoresHangs: Bool = false) -> Trap? {
        var like = state.withLock { $0.traps.filter { $0.subject.activity == subject.activity && isHeld($0) } }
        if ignoresHangs { like.removeAll(where: \.subject.isHang) }
        if let same = like.last(where: { $0.subject.isSame(subject) && $0.cluster == cluster }) { return same }
        let family = like.filter { !subject.family.isEmpty && $0.subject.family == subject.family }
        return Set(family.map(\.subject.key)).count >= familyLimit ? family.first : nil
    }

    /// Whether a replica stays stopped, because applying has trapped at no entry that could be passed over.
    package func stops(_ cluster: String) -> Bool { hold(of: .applyingRun, in: cluster, familyLimit: .max) != nil }

    /// Ends the holds with this ``Trap/id``, or all of them, and returns them.
    package func release(_ id: String?) -> [Trap] {
        var released: [Trap] = []
        change { traps in
            for at in traps.indices where isHeld(traps[at]) && traps[at].id == id ?? traps[at].id {
                released.append(traps[at])
                traps[at].isReleased = true
            }
        }
        return released
    }

    /// Waits for the disk if `body` changes anything.
    func change(_ body: (inout [Trap]) -> Void) {
        save.withLock { saver in
            let before = all
            var traps = before
            body(&traps)
            if traps.count > Self.maximumCount,
                let old = traps.firstIndex(where: { $0.place == nil && !isHeld($0) })
                    ?? traps.firstIndex(where: { $0.place == nil })
            {
                traps.remove(at: old)
            }
            guard traps != before else { return }
            state.withLock { $0.traps = traps }
            holdsAny.store(traps.contains(where: isHeld), ordering: .releasing)
            // A change that is lost costs another trap. No promise rests on it: those are read at a start.
            _ = saver.write(traps)
        }
    }
}
