/// Why a member is closed: it stores and votes, but serves nothing until it has another state.
package struct StateDifference: Hashable, Sendable {
    package static let maximumTextBytes = 1000

    /// Completes a sentence that begins with the member.
    package let text: String
    /// Whether another build has given one of the two answers.
    package var isFromOtherBuild = false
    /// Whether it differs from another build, and its release has declared a change: see ``Configuration/acceptsChangedReplay``.
    package var isIntended = false
    /// Whether a start could not find it again, so that it is recorded on disk.
    var outlastsRestart = false
    /// False if the state machine makes no snapshots.
    var isRepairable = true

    package init(_ text: String) { self.text = text.cut(toBytes: Self.maximumTextBytes) }

    /// That of a member that starts with such a record.
    static let recorded = StateDifference("had another state than the others before its start")

    fileprivate static let waysWithoutSnapshots =
        "Without snapshots no member can take another's state: start the earlier build, or a corrected one with acceptsChangedReplay"

    /// Why a member serves nothing, with the ways on.
    func reason(of member: NodeID) -> String {
        guard isRepairable else { return "it \(text). \(Self.waysWithoutSnapshots)" }
        let rollout = isIntended ? " Its release sets acceptsChangedReplay, so update the other members." : ""
        return
            "it \(text), and waits for the state of a member that matches.\(rollout) If no voter does, start the missing member or the build that has answered, or give up the answers that differ with `raft held accept \(member)`"
    }
}

extension NodeState {
    var hasAcceptance: Bool { acceptance?.isSettled == false }

    /// A later reason replaces the earlier one.
    mutating func close(for found: StateDifference, _ effects: inout Effects) {
        var found = found
        found.isRepairable = snapshots.isEnabled
        found.isIntended = settings.acceptsChangedReplay && found.isFromOtherBuild
        difference = found
        let advice =
            settings.environment.trustsMajority
            ? "check its build and its memory" : "`apply` has changed without a new version, or is not deterministic"
        let text = "node \(me) \(found.text)"
        effects.alarm("\(text). It serves nothing until it has a matching state. If this happens again, \(advice)")
        guard repair == nil else { return }
        effects.add(.reportDivergence(text))
        repair = .waiting
        floor = StateFloor(.outvoted, logEnd: log.last.index)
        effects.add(.setGate(.outvoted(found)))
        if snapshots.building != nil { effects.add(.abortBuild) }
        stopRelayingSnapshot(&effects)
        // A start would restore it, and so could not reach the sealed state even with the earlier build.
        if let id = snapshots.provisional.take(), id == snapshots.newest?.id {
            snapshots.noteDamage(id)
            effects.add(.discardSnapshot(id))
        }
    }

    /// Takes an operator's word that this node's state is to replace all others. The leader acts on it.
    mutating func requestAcceptance(_ call: PendingCompletion, _ effects: inout Effects) {
        if let refusal = refusalOfAcceptance { return effects.add(.fail([call], refusal)) }
        acceptance = call
    }

    private var refusalOfAcceptance: RaftError? {
        guard repair != nil else {
            return RaftError(
                .invalidConfiguration, "the state of node \(me) is not known to differ, so it needs no acceptance")
        }
        guard snapshots.isEnabled else { return RaftError(.snapshotFailed, StateDifference.waysWithoutSnapshots) }
        guard isVoter else { return RaftError(.notAVoter, "node \(me) is a learner; accept the state of a voter") }
        if hasAcceptance { return RaftError(.changeInProgress, "the state of node \(me) is already being accepted") }
        guard repair != .waiting else { return nil }
        return RaftError(
            .changeInProgress,
            "node \(me) has got a matching state from another member. If it cannot restore that, update it; or restart it, and then accept its own"
        )
    }
}
