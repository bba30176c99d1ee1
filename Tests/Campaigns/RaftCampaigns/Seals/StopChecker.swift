internal import Raft

/// Follows the log of a ``SealSimulation``, and checks when writes stop, when versions rise, and when a state is accepted.
final class StopChecker {
    private enum Logged {
        case command
        case note(SealNote)
        case configuration(version: UInt32)
    }

    /// How long a leader may need to hear of a change in a member that it reaches.
    private static let noticeTime = Duration.seconds(1)

    /// The committed stop that is in force; nil if none is.
    private(set) var stop: LogID?
    private(set) var stopCount = 0
    /// The last committed entry that has sealed or stopped anything.
    private(set) var lastNote: LogIndex = 0
    /// The committed version of the program.
    private(set) var version: UInt32 = 0
    private var appendedVersion: UInt32 = 0
    private var entries: [LogID: Logged] = [:]
    private var committedCount = 0
    /// The end of each leader's log when it had applied a stop of an earlier term.
    private var knewOfStop: [Term: LogIndex] = [:]
    /// Since when a leader has taken writes although no quorum matches.
    private var unmatched: (term: Term, since: Instant)?
    private let world: SimulationWorld
    private let ledger: ReplyLedger
    private unowned let callers: JobCallers

    init(_ world: SimulationWorld, _ ledger: ReplyLedger, _ callers: JobCallers) {
        self.world = world
        self.ledger = ledger
        self.callers = callers
    }

    private var now: Instant { world.scheduler.now }

    // MARK: The log

    func appended(_ entry: Entry) {
        guard entries[entry.id] == nil else { return }
        switch entry.kind {
        case .command, .sessionCommand: entries[entry.id] = .command
        case .session: break
        case .blank:
            guard let note = SealNote(entry.payload) else { return }
            entries[entry.id] = .note(note)
            if case .stop(let stop) = note, stop.end == .copy { checkAcceptance(entry.id) }
        case .configuration:
            let version = (try? ClusterConfiguration(decoding: entry.payload))?.policy.applicationVersion ?? 0
            entries[entry.id] = .configuration(version: version)
            if version > appendedVersion { checkRise(entry.id) }
            appendedVersion = max(appendedVersion, version)
        }
    }

    /// Reads the entries that were committed since the last call.
    func followCommits() {
        while committedCount < world.committedCount {
            let id = world.committed(at: committedCount)
            committedCount += 1
            switch entries[id] {
            case .command: checkCommand(id)
            case .note(let note): committed(note, at: id)
            case .configuration(let new):
                if new > version, let stop { world.fail("S9", "entry \(id) raises a version in the stop \(stop)") }
                version = new
            case nil: break
            }
        }
    }

    private func committed(_ note: SealNote, at id: LogID) {
        switch note {
        case .digest, .shapes: return
        case .seal(let seal): ledger.committed(seal, at: id)
        case .resume: stop = nil
        case .stop(let begun):
            stop = id
            stopCount += 1
            if begun.end == .copy { ledger.accepted(at: id) }
        }
        lastNote = id.index
    }

    // MARK: Stops

    func noteLeader(_ status: NodeStatus) {
        guard status.writeStop != nil, knewOfStop[status.currentTerm] == nil, status.lastApplied > 0,
            world.committed(at: Int(status.lastApplied.rawValue) - 1).term == status.currentTerm
        else { return }
        knewOfStop[status.currentTerm] = status.last.index
    }

    /// Invariant S7: Writes stop within two seconds when the members that match are no quorum. No leader that has logged or
    /// applied a stop logs a command before its end. One odd follower beside a matching quorum stops nothing.
    private func checkCommand(_ id: LogID) {
        guard let stop, id.term == stop.term || knewOfStop[id.term].map({ $0 < id.index }) == true else { return }
        world.fail("S7", "entry \(id) is a command in the stop \(stop)")
    }

    /// Call it regularly.
    func checkQuorum() {
        guard let leader = callers.leader, !leader.isClosed, !leader.isStopped, callers.canCommit(leader),
            !callers.canCommit(leader, with: { !$0.isClosed })
        else {
            unmatched = nil
            return
        }
        let term = leader.node.withStatus(\.currentTerm)
        guard let unmatched, unmatched.term == term else {
            unmatched = (term, now)
            return
        }
        guard now - unmatched.since > Self.noticeTime * 2 else { return }
        world.fail("S7", "no quorum has matched node \(leader.id) since \(unmatched.since), and it takes writes")
    }

    // MARK: Versions

    /// Invariant S9: No version rises during a stop, or while a member is closed. If a release closes all voters, the earlier
    /// one brings the service back without a loss.
    private func checkRise(_ id: LogID) {
        guard let closed = callers.all.first(where: { $0.isClosed && now - $0.since > Self.noticeTime }) else { return }
        world.fail("S9", "entry \(id) raises a version while node \(closed.id) is closed")
    }

    // MARK: Acceptances

    /// Invariant S10: A state is accepted only at an operator's word or with `acceptsChangedReplay`, and never while a voter
    /// answers that is open and can get the log.
    private func checkAcceptance(_ id: LogID) {
        guard let node = ledger.leaderships[id.term]?.node, let leader = callers.members[node] else { return }
        let status = leader.node.status
        guard status.role == .leader, status.currentTerm == id.term else { return }
        if !leader.process.build.isCorrected, leader.isOfferedUntil + Self.noticeTime < now {
            world.fail("S10", "entry \(id) accepts the state of node \(node), and nobody has asked for that")
        }
        for peer in status.peers where peer.sinceHeard < .milliseconds(300) && peer.matchIndex >= status.purged {
            guard let voter = callers.members[peer.id], status.configuration?.isVoter(peer.id) == true,
                !voter.isClosed, now - voter.since > Self.noticeTime
            else { continue }
            world.fail("S10", "entry \(id) accepts the state of node \(node), although node \(peer.id) is open")
        }
    }
}
