internal import Raft

/// Knows what each leader has computed and which seals are committed, and judges by that all that a ``JobBoard`` shows.
///
/// It compares values, and never the hashes in seals.
final class ReplyLedger {
    /// One term of a leader.
    final class Leadership {
        let node: NodeID
        var lineage: Lineage
        /// When it last led.
        var seenAt: Instant
        /// When it was last killed, stopped without a successor, cut off from the members that a commit needs, or outvoted by digests.
        var lostAt: Instant?

        init(_ node: NodeID, _ lineage: Lineage, now: Instant) {
            self.node = node
            self.lineage = lineage
            seenAt = now
        }
    }

    /// An acknowledged reply.
    private struct Reply {
        let entry: Int
        let value: Int
        let began: Instant
        let ended: Instant
        /// Those that may have given it.
        let leaders: [Leadership]

        var text: String { "the reply \(value) of entry \(entry), given at \(ended)" }
    }

    /// A heartbeat and a commit, with room for a handover.
    private static let sealTime = Duration.milliseconds(500)
    /// How long a cluster needs to connect again after a fault, and to finish an election.
    private static let recoveryTime = Duration.milliseconds(1500)

    private(set) var leaderships: [Term: Leadership] = [:]
    /// The entries whose replies were acknowledged.
    private(set) var acknowledged: [Int] = []
    private(set) var acceptanceCount = 0
    /// When a member was last down or cut off.
    var disturbedAt = Instant.zero
    private var sealed: [Int: (at: LogIndex, value: Int)] = [:]
    /// The last one. It replaces all that was sealed before it.
    private var acceptance: (at: LogIndex, lineage: Lineage)?
    private var unsealed: [Reply] = []
    private let world: SimulationWorld

    init(_ world: SimulationWorld) { self.world = world }

    private var now: Instant { world.scheduler.now }
    var isSettled: Bool { unsealed.isEmpty }

    func isReplacedByAcceptance(_ entry: Int) -> Bool { entry < acceptance?.at.rawValue ?? 0 }

    /// Whether a committed seal covers an entry, or an acceptance.
    func isDecided(_ entry: Int) -> Bool { sealed[entry] != nil || isReplacedByAcceptance(entry) }

    func noteLeader(_ member: JobMember, of term: Term) {
        let leadership = leaderships[term] ?? Leadership(member.id, member.process.lineage, now: now)
        leadership.lineage = member.process.lineage
        leadership.seenAt = now
        leaderships[term] = leadership
    }

    // MARK: The log

    func committed(_ seal: Seal, at id: LogID) {
        let values = leaderships[id.term]?.lineage.values ?? [:]
        for entry in stride(from: Int(seal.after.rawValue) + 1, through: Int(seal.through.rawValue), by: 1) {
            guard let value = values[entry] else { continue }
            check(value, of: entry, after: id.index, in: "the seal \(id)")
            if sealed[entry] == nil { sealed[entry] = (id.index, value) }
        }
        settle()
    }

    func accepted(at id: LogID) {
        acceptance = (id.index, leaderships[id.term]?.lineage ?? Lineage())
        acceptanceCount += 1
        settle()
    }

    // MARK: What members show

    /// Invariant S2: A sealed reply is never contradicted, unless a state is accepted: not by a reply, an effect or a seal, nor
    /// by a read or a snapshot of a member that has applied the seal. After an acceptance, all have the accepted state.
    func check(_ value: Int?, of entry: Int, after applied: LogIndex, in what: @autoclosure () -> String) {
        guard applied >= acceptance?.at ?? 0 else { return }
        if let acceptance, isReplacedByAcceptance(entry) {
            guard value != acceptance.lineage.values[entry] else { return }
            world.fail("S2", "\(what()) differs in entry \(entry) from the state that entry \(acceptance.at) accepted")
        } else if let seal = sealed[entry], seal.at <= applied, value != seal.value {
            world.fail(
                "S2", "\(what()) has \(value ?? 0) for entry \(entry), but entry \(seal.at) sealed \(seal.value)")
        }
    }

    func check(_ values: [Int: Int], after applied: LogIndex, in what: @autoclosure () -> String) {
        for entry in sealed.keys.sorted() where entry <= applied.rawValue {
            check(values[entry], of: entry, after: applied, in: what())
        }
    }

    func acknowledge(_ reply: JobBoard.Reply, to command: JobBoard.Command, began: Instant) {
        acknowledged.append(reply.entry)
        let leaders = leaderships.values.filter {
            $0.lineage.values[reply.entry] == reply.value && $0.seenAt >= began - Self.sealTime
        }
        let given = Reply(entry: reply.entry, value: reply.value, began: began, ended: now, leaders: leaders)
        if leaders.isEmpty { world.fail("S3", "no leader has computed \(given.text)") }
        if case .recall(let earlier) = command {
            check(reply.value, of: earlier, after: LogIndex(UInt64(reply.entry)), in: given.text)
        }
        unsealed.append(given)
        settle()
    }

    /// Invariant S3: A reply is a leader's. Without a fault it is sealed within half a second, also across a handover. Another
    /// value is sealed only if that leader was killed, stopped without a successor, cut off, or outvoted by digests before its own seal was committed.
    private func settle() {
        for reply in unsealed where !isReplacedByAcceptance(reply.entry) {
            guard let seal = sealed[reply.entry], seal.value != reply.value else { continue }
            let isLost = reply.leaders.contains { $0.lostAt.map { $0 >= reply.began - Self.recoveryTime } ?? false }
            if isLost {
                world.say("\(reply.text), is lost with its leader")
            } else {
                world.fail("S3", "entry \(seal.at) contradicts \(reply.text), whose leader was not lost")
            }
        }
        unsealed.removeAll { isDecided($0.entry) }
    }

    func checkDelay() {
        for reply in unsealed where now - reply.ended > Self.sealTime {
            guard disturbedAt < reply.began - Self.recoveryTime, reply.leaders.allSatisfy({ $0.lostAt == nil }) else {
                continue
            }
            world.fail("S3", "\(reply.text), is not sealed, although nothing has failed")
        }
    }
}
