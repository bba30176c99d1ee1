internal import Raft

/// Decides whether a host may continue a group from its own replica, by what the other hosts answer.
///
/// `RecoveryRule` judges the replicas, as for single nodes, and does so again once this host's own has stopped. In addition,
/// two hosts that reach each other must never both recover a group.
struct RecoveryRules {
    enum Decision {
        case recover(RecoveryPlan.Condition)
        /// This host is the only voter.
        case alreadyRecovered
        case wait(because: String)
        case refuse(RaftError)
    }

    var name: String
    /// The host that is asked to recover.
    var id: NodeID
    var own: GroupReport
    var reports: Reports
    /// The hosts that run and can be reached, but have not answered.
    var busyHosts: [NodeID] = []
    /// Whether neither the host nor its replica is starting or ending.
    var isSettled = true
    /// See ``HostMemory/subscript(isOutdated:)``.
    var isOutdated = false
    var acceptsLoss = false

    func decide() -> Decision {
        // It may be busy with its own recovery.
        if let busy = busyHosts.first { return .wait(because: "host \(busy) has not answered") }
        // It may hold more, complete the majority, or be the recovered group.
        if let late = reports.first(where: \.report.isStarting)?.host {
            return .wait(because: "the replica on host \(late) is starting")
        }
        guard isSettled else { return .wait(because: "its replica is starting or ending") }
        guard own.knowledge == .replica else {
            return .refuse(RaftError(.unknownNode, "host \(id) has no replica of group \(name) to recover from"))
        }
        if own.configuration?.isSoleVoter(id) == true, !isOutdated { return .alreadyRecovered }
        let evidence = EndingRules.ending(of: (id, own), in: reports)
        if evidence?.by.report.knowledge == .deleted || own.configuration?.hasEnded == true {
            return .refuse(FoundingRules.deleted(name))
        }
        if let other = evidence?.by.host {
            return refuse("group \(name) was recovered on host \(other)")
        }
        let condition = self.condition
        // Those that would be asked to recover instead.
        let sound = condition.answers.filter { $0.voter != nil && $0.defect == nil }
        if own.isOutvoted, let other = sound.first {
            return refuse("the state of group \(name) on host \(id) is outvoted; recover on host \(other.node)")
        }
        do throws(RaftError) { try rule(condition).check() } catch { return .refuse(error) }
        // Of the hosts with the longest log, only the one with the lowest id may recover.
        if let equal = sound.first(where: { $0.last == own.last && $0.node < id }) {
            return refuse(
                "host \(equal.node) holds as much of group \(name), and has a lower id; if a majority is lost, recover there"
            )
        }
        // That does not cover stopped replicas, or a log that has grown since its answer.
        if let rival = reports.first(where: { $0.host != id && $0.report.isRecovering })?.host {
            if rival < id { return refuse("group \(name) is being recovered on host \(rival)") }
            return .wait(because: "host \(rival) recovers it too")
        }
        return .recover(condition)
    }

    private var condition: RecoveryPlan.Condition {
        var condition = RecoveryPlan.Condition()
        condition.answers = reports.compactMap { host, report in host == id ? nil : member(host, report) }
        condition.damaged = own.stopReason == nil ? [] : [id]
        condition.acceptsLoss = acceptsLoss
        if let end = own.endBeforeDamage {
            condition.ownLoss =
                "the log of group \(name) on host \(id) has reached at least \(end), but has lost records to damage"
        } else if own.isOutvoted {
            condition.ownLoss = "the state of group \(name) on host \(id) differs from that of most members"
        }
        return condition
    }

    private func rule(_ condition: RecoveryPlan.Condition) -> RecoveryRule {
        var rule = RecoveryRule(
            from: id, through: own.last, configuration: own.configuration, generation: own.generation)
        rule.voter = own.stopReason == nil ? own.incarnation : nil
        rule.ownLoss = condition.ownLoss
        rule.others = condition.answers
        rule.acceptsLoss = acceptsLoss
        rule.group = name
        return rule
    }

    /// Nil if the host has nothing of this group. Another group of its name counts only if it has a leader.
    private func member(_ host: NodeID, _ report: GroupReport) -> OldMember? {
        let leads = report.leader == host
        let isSameGroup = Set([report.generation, own.generation].compactMap(\.self)).count <= 1
        guard report.hasData, isSameGroup || leads else { return nil }
        var member = OldMember(host, end: .at(report.endBeforeDamage ?? report.last))
        member.voter = report.stopReason == nil ? report.incarnation : nil
        member.generation = report.generation
        member.hasLeader = leads
        if report.isDamaged {
            member.defect = .damaged
        } else if report.isOutvoted {
            member.defect = .outvoted
        } else if report.configuration?.isRemoved(host, report.incarnation) == true {
            member.defect = .removed
        }
        return member
    }

    private func refuse(_ reason: String) -> Decision {
        .refuse(RaftError(.invalidConfiguration, "recovery refused: \(reason)"))
    }

    /// Whether an operator may set a replica aside: it has stopped, or another group of its name has a leader.
    static func mayDiscard(_ own: GroupReport, _ reports: Reports) -> Bool {
        if own.stopReason != nil { return true }
        guard let generation = own.generation else { return false }
        return reports.contains { $0.host == $0.report.leader && $0.report.generation != generation }
    }
}
