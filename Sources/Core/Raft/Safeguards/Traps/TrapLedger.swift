internal import Synchronization

/// The traps that a process knows of, for all its replicas, and the program's code that runs at the moment.
package final class TrapLedger: Sendable {
    /// Beyond this count the oldest traps are forgotten, except those whose entries are still in a log, and an operator's holds.
    static let maximumCount = 512

    let build: String
    let applied: AppliedMarks?
    let scopes: ScopeMarks?
    /// Whether all code is named in the ``scopes`` before it runs. That is slow, so it takes a trap that left no name.
    let writesNames: Bool
    /// Whether a trap outside all scopes has ended the last process. Suspected effects then run alone, to find its cause.
    let followsUnscopedTrap: Bool
    /// Makes the calling thread able to handle a trap.
    let prepareThread: @Sendable () -> Void
    /// Hears that the process is about to end because of a trap outside an entry.
    package let onTrap = LockedFunction<Void>()
    /// Hears the cluster name of a replica that has stopped for an error that counts as a trap. It must start again.
    package let onThrownError = LockedFunction<String>()
    package let hangs = HangWatch()
    /// The work that has ended the last process, by cluster. Each replica records its own when it opens.
    let unrecorded = Locked<[String: [ProcessEnd.Work]]>([:])
    /// The entries during which the last process has ended for no known reason.
    let suspectedEntries: [ProcessEnd.Work]
    /// The time since the start, as ``tick()`` counts it.
    let uptime = Locked(Duration.zero)
    /// When the first effect that is delayed may run.
    let nextRetry = Locked<Duration?>(nil)
    /// Until when an effect that was running during two crashes keeps others waiting.
    let trialEnd = Locked(Duration.zero)
    let newDivergences = Locked<[Trap]>([])
    /// Grows whenever a hold begins or ends.
    let revision = Atomic(0)
    /// The callbacks for each new ``revision``, by cluster.
    let observers = Locked<[String: Block]>([:])
    private let traps: Locked<[Trap]>
    private let random: Locked<RandomSource>
    private let holdsAny = Atomic(false)
    /// Held while the file is written, so that readers of `traps` do not wait for the disk.
    private let save: Locked<Saver>
    private struct Saver { let write: @Sendable ([Trap]) -> Bool }

    /// - Parameters:
    ///   - traps: must be durable.
    ///   - save: replaces them, and returns whether that is durable.
    package init(
        _ traps: [Trap], build: String, applied: AppliedMarks?, scopes: ScopeMarks? = nil,
        lastEnd: ProcessEnd = ProcessEnd(), seed: UInt64, prepareThread: @escaping @Sendable () -> Void = {},
        save: @escaping @Sendable ([Trap]) -> Bool
    ) {
        self.build = build
        self.applied = applied
        self.scopes = scopes
        self.prepareThread = prepareThread
        self.save = Locked(Saver(write: save))
        self.traps = Locked(traps)
        let lastEnd = lastEnd.blamingRepeatedSuspect(among: traps, of: build)
        followsUnscopedTrap = lastEnd.hasUnscopedTrap
        suspectedEntries = lastEnd.suspects.filter { $0.entry != nil }
        writesNames = lastEnd.hasUnnamedTrap
        random = Locked(RandomSource(seed: seed))
        holdsAny.store(traps.contains(where: isHeld), ordering: .releasing)
        change { HoldRules.revive(&$0, of: build) }
        note(lastEnd)
    }

    private func note(_ end: ProcessEnd) {
        unrecorded.withLock { $0 = Dictionary(grouping: end.culprits, by: \.cluster) }
        change { traps in
            for work in end.suspects {
                traps.append(
                    Trap(
                        number: drawNumber(), cluster: work.cluster, build: build, subject: work.subject,
                        state: .suspected))
            }
        }
    }

    var all: [Trap] { traps.withLock { $0 } }
    package var hasQuarantines: Bool { holdsAny.load(ordering: .acquiring) }
    package var held: [Trap] { hasQuarantines ? all.filter(isHeld) : [] }

    /// Whether this build has ever caused a hold, as far as the ledger remembers.
    var hasHeldOwnBuild: Bool { all.contains { $0.build == build && $0.state != .suspected } }

    /// The holds of names, and then those of single calls, each once.
    package var listed: [Trap] {
        let held = held
        var ids: Set<String> = []
        // This member's own record says the most.
        let ordered = HoldRules.names(among: held) + held.filter { $0.place != nil }.reversed() + held
        return ordered.filter { ids.insert($0.id).inserted }
    }

    func isHeld(_ trap: Trap) -> Bool { trap.state.isShared || trap.state == .local && trap.build == build }
    func drawNumber() -> UInt64 { random.withLock { $0.next() } }

    /// The trap because of which something must not run.
    func hold(of subject: TrapSubject, in cluster: String, ignoresHangs: Bool = false) -> Trap? {
        var like = all.filter {
            $0.subject.activity == subject.activity && $0.subject.family == subject.family && isHeld($0)
        }
        if ignoresHangs { like.removeAll(where: \.subject.isHang) }
        return HoldRules.hold(of: subject, in: cluster, among: like)
    }

    /// Whether a replica stays stopped, because applying has trapped at no entry that could be passed over.
    package func stops(_ cluster: String) -> Bool { hold(of: .applyingRun, in: cluster) != nil }

    /// Whether a replica cannot start with this build.
    package func keepsFromStarting(group: String) -> Bool {
        held.contains { ($0.subject.isSame(.applyingRun) || $0.subject.isSame(.restoringState)) && $0.group == group }
    }

    /// Holds a name for an operator, until ``release(_:)``.
    package func hold(_ activity: TrapSubject.Activity, named name: String) -> Trap {
        let subject = TrapSubject(activity, name: name, because: "an operator has asked for that")
        let trap = Trap(number: drawNumber(), cluster: "", build: build, subject: subject, state: .shared)
        change { traps in
            if !traps.contains(where: { isHeld($0) && $0.subject == subject && $0.build == build }) {
                traps.append(trap)
            }
        }
        return trap
    }

    /// Ends the holds and reports with this ``Trap/id``, or all of them, and returns them. The id of a name stands for all its holds.
    package func release(_ id: String?) -> [Trap] {
        var released: [Trap] = []
        change { traps in
            for at in traps.indices where isHeld(traps[at]) || traps[at].state == .diverged {
                let commonID = traps[at].state == .diverged ? Self.allDivergences : traps[at].ofWholeName.id
                guard id == nil || id == traps[at].id || id == commonID else { continue }
                released.append(traps[at])
                traps[at].state = traps[at].state == .diverged ? .cleared : .released
            }
        }
        return released
    }

    /// Waits for the disk if `body` changes anything.
    ///
    /// - Returns: false if the change is not durable. Losing it costs another trap.
    @discardableResult
    func change(_ body: (inout [Trap]) -> Void) -> Bool {
        var changesHolds = false
        defer { if changesHolds { announceRevision() } }
        return save.withLock { saver in
            let before = all
            var changed = before
            body(&changed)
            while changed.count > Self.maximumCount,
                let old = changed.firstIndex(where: { $0.place == nil && !isHeld($0) && $0.state != .diverged })
                    ?? changed.firstIndex(where: { $0.place == nil && !$0.isByOperator })
            {
                changed.remove(at: old)
            }
            guard changed != before else { return true }
            traps.withLock { $0 = changed }
            holdsAny.store(changed.contains(where: isHeld), ordering: .releasing)
            changesHolds = changed.filter(isHeld) != before.filter(isHeld)
            return saver.write(changed)
        }
    }

    func announceRevision() {
        revision.add(1, ordering: .releasing)
        // The order is fixed, so that a simulation can be repeated.
        for (_, observer) in observers.withLock({ $0 }).sorted(by: { $0.key < $1.key }) { observer.activate() }
    }
}
