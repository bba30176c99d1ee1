/// Decides what is held, and for how long. Pure, and the same for messages, timers, queries and effects.
///
/// A trap holds that call to that actor. Traps for three actors hold the call's name for all. Such a hold ends when another
/// release runs on every member, because until then the call could still reach the code that has trapped. An operator's hold
/// ends only by an operator, because no release knows its reason.
enum HoldRules {
    /// After traps in this many actors, the fault is assumed to be in the code and not in their data.
    static let actorLimit = 3

    /// The release that one process runs.
    struct Release: Hashable, Sendable {
        var build: String
        /// Whether all its groups have the version of its program. Until then a correction may be switched off.
        var isVersionInForce: Bool
    }

    /// The trap among `held` because of which something must not run.
    static func hold(of subject: TrapSubject, in cluster: String, among held: [Trap]) -> Trap? {
        held.last { $0.subject.isSame(subject) && $0.cluster == cluster } ?? hold(ofName: subject, among: held)
    }

    /// The hold of all calls with the name of `subject`.
    static func hold(ofName subject: TrapSubject, among held: [Trap]) -> Trap? {
        guard !subject.family.isEmpty else { return nil }
        let family = held.filter { $0.subject.activity == subject.activity && $0.subject.family == subject.family }
        if let ordered = family.first(where: \.isByOperator) { return ordered }
        guard Set(family.map { [$0.cluster, $0.subject.key] }).count >= actorLimit else { return nil }
        // If a hang completes the count, the hold may soon end, and clients should repeat their calls.
        return (family.first { $0.subject.failure == .hang } ?? family[0]).ofWholeName
    }

    /// The holds of names, each once.
    static func names(among held: [Trap]) -> [Trap] {
        var seen: Set<String> = []
        return held.filter { seen.insert($0.ofWholeName.id).inserted }.compactMap {
            hold(ofName: $0.subject, among: held)
        }
    }

    /// Ends the holds of traps whose release is gone.
    ///
    /// - Parameter releases: those of all members.
    static func endHolds(_ traps: inout [Trap], running releases: [Release]) {
        guard releases.allSatisfy(\.isVersionInForce) else { return }
        let builds = Set(releases.map(\.build))
        for at in traps.indices where !traps[at].isByOperator {
            if traps[at].state == .sharedBeforeVersion { traps[at].state = .released }
            if traps[at].state == .shared, !builds.contains(traps[at].build) { traps[at].state = .superseded }
        }
    }

    /// Brings back the holds of a build after a rollback. The end of a hold is final, so each returns as a new hold with
    /// another number.
    static func revive(_ traps: inout [Trap], of build: String) {
        for at in traps.indices where traps[at].state == .superseded && traps[at].build == build {
            var revived = traps[at]
            revived.number = StableHash.mix(revived.number, 1)
            revived.place = nil
            revived.state = .shared
            traps[at].state = .released
            if !traps.contains(where: { $0.number == revived.number }) { traps.append(revived) }
        }
    }

    /// Takes over the holds of another member, and their ends.
    static func merge(_ news: [Trap], into traps: inout [Trap]) {
        for trap in news {
            if let at = traps.firstIndex(where: { $0.number == trap.number }) {
                if traps[at].state.isEnded(by: trap.state) { traps[at].state = trap.state }
            } else if trap.state == .diverged {
                if traps.count(where: { $0.state == .diverged }) < TrapLedger.maximumDivergenceCount {
                    traps.append(trap)
                }
            } else if trap.state.isShared {
                // Without the limit, full ledgers would forget and learn the same traps without end.
                let hasRoom = traps.count(where: \.state.isShared) < TrapLedger.maximumCount / 2
                if hasRoom || trap.isByOperator { traps.append(trap) }
            }
        }
    }
}

extension Trap {
    /// The hold of its name that it adds to.
    var ofWholeName: Trap {
        let event = subject.isHang ? "it hangs" : "it has trapped"
        let name = TrapSubject(
            subject.activity, name: subject.family, because: "\(event) for \(HoldRules.actorLimit) actors or values")
        return Trap(number: number, cluster: "", build: build, subject: name.after(subject.failure), state: state)
    }
}
