package import Raft

/// A violated invariant.
package struct Violation: Error, Hashable, Sendable, CustomStringConvertible {
    /// The number of the invariant in docs/internals/invariants.md, such as `I9`.
    package let invariant: String
    package let text: String
    package var description: String { "\(invariant): \(text)" }

    package init(invariant: String, text: String) {
        self.invariant = invariant
        self.text = text
    }
}

/// Checks a simulated cluster from outside, after every event.
///
/// It observes what is durable, what is sent, what is applied, and the status of each node. From this it derives which
/// entries are committed, independently of any node.
package final class SafetyChecker: @unchecked Sendable {
    // @unchecked and unchecked: used only by the thread that runs the scheduler.

    /// The durable log of one node, as its disk has acknowledged it.
    package final class Mirror {
        package var hardState: HardState
        /// For each entry, by index − 1: its term, a hash over the log through it, and the size of its command.
        package var entries: [(term: Term, prefix: UInt64, bytes: Int)] = []
        /// The ids of the configuration entries in the log, in order.
        var configurations: [LogID] = []
        /// The writes in progress when the node crashed. They may survive in part.
        var torn: [LogOperation] = []

        package init(hardState: HardState = HardState()) { self.hardState = hardState }

        package func prefix(at index: LogIndex) -> UInt64? {
            let position = Int(clamping: index.rawValue) - 1
            return entries.indices.contains(position) ? entries[position].prefix : nil
        }

        /// The ids of all entries on disk.
        package var ids: [LogID] { entries.enumerated().map { LogID(term: $1.term, index: LogIndex(UInt64($0 + 1))) } }
    }

    /// All nodes, with the founding members first.
    let nodes: [NodeID]
    /// The content of each configuration entry.
    @exclusivity(unchecked) package var configurations: [LogID: ClusterConfiguration] = [:]
    package private(set) var violation: Violation?
    package private(set) var hasFailed = false
    @exclusivity(unchecked) package var mirrors = NodeTable<Mirror>()
    /// I3: the prefix hash of each entry that was ever stored, by its id.
    package var known: [LogID: UInt64] = [:]
    /// I7: all committed entries. Entries are never removed from this list.
    @exclusivity(unchecked) package var committed: [(id: LogID, prefix: UInt64)] = []
    /// The term of the node that first showed each entry as committed. No leader of a later term has committed it.
    var committedBy: [Term] = []
    /// The time when each entry was first seen as committed, in nanoseconds since the start of the run.
    var committedAt: [Int64] = []
    /// The id of the newest committed configuration.
    package var committedMembers = LogID.zero
    /// I1: the leader of each term, and the number of entries that earlier terms had committed when it was first seen.
    @exclusivity(unchecked) private(set) var leaders: [Term: (node: NodeID, committedCount: Int)] = [:]
    /// For each leader, how far its peers have acknowledged its log in its newest term.
    @exclusivity(unchecked) var acks: [NodeID: (term: Term, through: [NodeID: LogIndex])] = [:]
    /// The nodes that store entries without their commands. Their logs are compared by the ids of the entries.
    @exclusivity(unchecked) package var witnesses: Set<NodeID> = []
    /// I3, for runs with witnesses: the term of the entry before each entry that a node with data has stored.
    var predecessors: [LogID: Term] = [:]
    /// I31, I36: what has arrived at each leader, in runs with witnesses or copies in several zones.
    @exclusivity(unchecked) var answers = NodeTable<AnswerLog>()
    /// When each leader has handled what arrived during its last pause.
    var leadersAwakeAt = NodeTable<Int64>()
    /// I37: the zones that an operator has named for each node.
    var namedZones = NodeTable<Set<String>>()
    /// I35: the fewest zones that the policy has ever asked for, or may be about to; and who has stored each entry, in
    /// runs with a witness.
    package var fewestCopies = 1
    var storedOn: [LogID: [NodeID]] = [:]
    /// The longest election timeout in any configuration so far; zero if none has timers.
    private(set) var longestTimeout = Duration.zero
    /// I9: the votes that each node has sent.
    var votesSent = NodeTable<[Term: NodeID]>()
    /// I5: the command that was applied at each index, and the state after it.
    package var applied: [LogIndex: (serial: UInt64, state: UInt64)] = [:]
    var appliedOn = NodeTable<LogIndex>()
    /// The durable snapshots of each node.
    @exclusivity(unchecked) package var snapshots = NodeTable<DurableSnapshots>()
    /// I18: the index at which each command was applied.
    var appliedSerials: [UInt64: LogIndex] = [:]
    /// I19: the commands that were reported to have no effect.
    var refusedSerials: Set<UInt64> = []
    /// I15: the first incarnation of each node that another node has heard.
    @exclusivity(unchecked) var incarnations = NodeTable<Incarnation>()
    @exclusivity(unchecked) var met: Set<NodePair> = []
    var withoutMemory: Set<NodeID> = []
    /// The logs of lost disks. What they held was acknowledged correctly, and counted.
    package var lost = NodeTable<Mirror>()
    /// I22: the settings with the limits to check.
    let limits: Configuration
    /// The settings of nodes that differ from `limits`.
    @exclusivity(unchecked) package var ownLimits = NodeTable<Configuration>()
    /// I21: the end of a snapshot that was damaged while its node was down.
    var damagedAtStart: [NodeID: LogID] = [:]
    /// I22: how many snapshots each node has made of each entry, and how often its files were damaged.
    var builds: [NodeID: [LogIndex: Int]] = [:]
    private(set) var rotCounts: [NodeID: Int] = [:]
    /// Whether the program is not deterministic.
    package var mayCloseMembers = false
    /// The nodes with damaged files.
    private var rotten: Set<NodeID> = []
    /// The last node that requested votes in each term.
    var candidates: [Term: NodeID] = [:]
    @exclusivity(unchecked) var before = NodeTable<PreviousStatus>()
    package private(set) var termHighest: Term = 0

    /// Checks terms, votes and leaders. Nil if the run starts with terms that no node has begun.
    package var elections: ElectionChecker?
    /// Checks which reads may be served.
    @exclusivity(unchecked) var reads = ReadChecker()
    /// Checks the content of messages. Nil if arrivals are not reported.
    @exclusivity(unchecked) package var messages: MessageChecker?
    /// The true time, which no node knows.
    private(set) var now: () -> Int64 = { 0 }

    package let tally: MarkTally
    /// Receives every entry that a node has made durable.
    weak var guest: (any SimulationGuest)?

    package init(voters: [NodeID], spares: [NodeID] = [], limits: Configuration, tally: MarkTally) {
        nodes = voters + spares
        self.limits = limits
        self.tally = tally
        for id in nodes { mirrors[id] = Mirror() }
    }

    package func fail(_ invariant: String, _ text: String) {
        take(Violation(invariant: invariant, text: text))
    }

    package func watchTime(_ now: @escaping () -> Int64) { self.now = now }

    /// Starts to check terms, votes and leaders, too.
    ///
    /// - Parameter joining: Nodes that have no vote before their incarnation is recorded in the configuration.
    package func watchElections(joining: Set<NodeID> = []) {
        elections = ElectionChecker(limits: limits, ownLimits: ownLimits, joining: joining)
    }

    func take(_ found: Violation?) {
        guard let found, !hasFailed else { return }
        hasFailed = true
        violation = found
    }

    package func reached(_ mark: Mark) { tally.reached(mark) }

    func rotted(_ node: NodeID) {
        rotten.insert(node)
        rotCounts[node, default: 0] += 1
    }
    func isRotten(_ node: NodeID) -> Bool { rotten.contains(node) }

    // MARK: Disks

    package func wrote(_ operations: [LogOperation], on node: NodeID) {
        elections?.wrote(on: node, now: now())
        for operation in operations {
            switch operation {
            case .hardState(let state):
                let old = mirrors[node]!.hardState
                if state.currentTerm < old.currentTerm {
                    fail("I8", "node \(node) stored \(state) after \(old)")
                }
                if state.currentTerm == old.currentTerm, let vote = old.votedFor, state.votedFor != vote {
                    fail("I9", "node \(node) changed its vote: \(state) after \(old)")
                }
                mirrors[node]!.hardState = state
                take(elections?.stored(state, on: node))
            case .truncate(let id): truncate(node, through: id)
            case .append(let batch): append(batch, on: node)
            case .purge(let id): purged(through: id, on: node)
            case .reset(let id):
                mirrors[node]!.entries = reset(to: id, on: node)
                mirrors[node]!.configurations = history(of: configurations, through: id)
            }
        }
    }

    /// Invariant I2: A leader never truncates its log.
    private func truncate(_ node: NodeID, through id: LogID) {
        let keep = Int(id.index.rawValue)
        let state = mirrors[node]!.hardState
        if leaders[state.currentTerm]?.node == node, mirrors[node]!.entries.last?.term == state.currentTerm {
            fail("I2", "node \(node) truncated its log after \(id) in term \(state.currentTerm), which it led")
        }
        // A late message from the leader of an earlier term may reach a node that had no part in a later commit. That
        // leader need not have any entry that a later term committed.
        if let last = committed.last, id.index < last.id.index, mirrors[node]!.entries.count > keep,
            mirrors[node]!.entries[keep].prefix == committed[keep].prefix, state.currentTerm >= committedBy[keep]
        {
            fail("I7", "node \(node) truncated the committed entry \(committed[keep].id)")
        }
        mirrors[node]!.entries.removeLast(max(0, mirrors[node]!.entries.count - keep))
        while let last = mirrors[node]!.configurations.last, Int(last.index.rawValue) > keep {
            mirrors[node]!.configurations.removeLast()
        }
    }

    private func append(_ batch: EntryBatch, on node: NodeID) {
        let mirror = mirrors[node]!
        for position in 0..<batch.count {
            let entry = batch[position]
            guard Int(entry.id.index.rawValue) == mirror.entries.count + 1 else {
                return fail("I3", "node \(node) stored \(entry.id) after entry \(mirror.entries.count)")
            }
            let isWitness = witnesses.contains(node)
            let prefix = isWitness ? witnessed(entry, mirror, on: node) : stored(entry, mirror, on: node)
            mirror.entries.append((entry.id.term, prefix, entry.proposedBytes))
            if !isWitness { guest?.appended(entry) }
            if entry.kind == .configuration { note(entry, on: node) }
            // I4: the first entry of a leader's own term follows the log with which it was elected.
            let isFirstOfTerm = mirror.entries.dropLast().last?.0 != entry.id.term
            if isFirstOfTerm, let leader = leaders[entry.id.term], leader.node == node {
                checkCompleteness(of: node, committedCount: leader.committedCount)
            }
        }
    }

    /// Invariant I12: A configuration is appended only after its predecessor and an entry of the leader's term are
    /// committed; the two share a voter set, because a majority of that set decides in both. Exceptions: a leader may
    /// take back its own uncommitted change, may require copies in fewer zones or correct a zone at any time, and may raise the
    /// versions with its first entry, because none of these changes a vote.
    /// A change that names the expected configuration (`--if-entry`) is made only if the members are still those.
    private func note(_ entry: Entry, on node: NodeID) {
        let previous = mirrors[node]!.configurations.last
        if let old = previous.flatMap({ configurations[$0] })?.voterSets,
            let new = (try? ClusterConfiguration(decoding: entry.payload))?.voterSets,
            !new.contains(where: old.contains)
        {
            fail("I12", "node \(node) appended \(entry.id), which changes the voters \(old) to \(new) in one step")
        }
        if let previous, leaders[entry.id.term]?.node == node {
            let position = Int(previous.index.rawValue) - 1
            let next = try? ClusterConfiguration(decoding: entry.payload)
            let new = next?.voterSets
            let isRelaxed =
                new == configurations[previous]?.voterSets
                && (next?.policy.durableZones ?? .max) < (configurations[previous]?.policy.durableZones ?? 0)
            let opensTerm = mirrors[node]!.entries.dropLast().last?.0 != entry.id.term
            let old = configurations[previous]
            let isCorrected =
                new == old?.voterSets && next?.members.map(\.id) == old?.members.map(\.id)
                && old?.members.contains { $0.zone != nil && $0.zone != next?.zone(of: $0.id) } == true
            let keepsVotes = isRelaxed || isCorrected || (opensTerm && new == configurations[previous]?.voterSets)
            let isTakenBack =
                previous.term == entry.id.term && configurations[previous]?.isJoint == true
                && new == configurations[previous].map { [$0.voterSets[0]] }
            if !isTakenBack, !keepsVotes, position >= committed.count || committed[position].id != previous {
                fail("I12", "leader \(node) appended configuration \(entry.id) before \(previous) was committed")
            }
            if !keepsVotes, (committed.last?.id.term ?? 0) < entry.id.term {
                fail("I12", "leader \(node) appended configuration \(entry.id) before committing in its term")
            }
        }
        keep(entry, in: mirrors[node]!)
    }

    private func keep(_ entry: Entry, in mirror: Mirror) {
        let configuration = try? ClusterConfiguration(decoding: entry.payload)
        configurations[entry.id] = configuration
        longestTimeout = max(longestTimeout, configuration?.policy.timing?.electionTimeout.upperBound ?? .zero)
        mirror.configurations.append(entry.id)
    }

    /// Invariant I4: A new leader has every committed entry.
    private func checkCompleteness(of node: NodeID, committedCount: Int) {
        guard committedCount > 0 else { return }
        let last = committed[committedCount - 1]
        if mirrors[node]!.prefix(at: last.id.index) != last.prefix {
            fail("I4", "node \(node) leads without the committed entry \(last.id)")
        }
    }

    static func extend(_ prefix: UInt64, by entry: Entry) -> UInt64 {
        var hash = (prefix ^ entry.id.term.rawValue) &* 0x0000_0100_0000_01B3
        hash = (hash ^ UInt64(entry.kind.rawValue)) &* 0x0000_0100_0000_01B3
        for byte in entry.payload { hash = (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
        return hash | 1
    }

    /// Records a crash with these writes in progress.
    package func crashed(_ node: NodeID, during operations: [LogOperation]) {
        elections?.ended(node)
        // The process may have ended before it opened the disk that an earlier one left behind. Keep both writes.
        mirrors[node]!.torn += operations
        before[node] = nil
        appliedOn[node] = nil
    }

    /// Checks that after a crash the disk returns everything that was acknowledged, and some prefix of the writes in
    /// progress.
    ///
    /// Invariant I21: A node reopens with everything acknowledged. Only damage prevents that, and nothing wrong is
    /// served. An unreadable snapshot never replaces a log.
    package func recovered(_ log: RecoveredLog, _ entries: [Entry], on node: NodeID) {
        elections?.recovered(log.hardState, on: node)
        let old = mirrors[node]!
        var required = old.entries.count
        var states = [old.hardState]
        for operation in old.torn {
            if case .truncate(let id) = operation { required = min(required, Int(id.index.rawValue)) }
            if case .hardState(let state) = operation { states.append(state) }
            // If the interrupted write was a reset of the log, check whether it was completed.
            if case .reset(let id) = operation, id.index <= log.purged.index { required = Int(id.index.rawValue) }
        }
        if !states.contains(log.hardState) {
            fail("I21", "node \(node) restarted with \(log.hardState) instead of one of \(states)")
        }
        let new = Mirror(hardState: log.hardState)
        guard let purged = history(through: log.purged) else {
            return fail(
                "I21", "node \(node) restarted with a log that starts after \(log.purged), which is not committed")
        }
        new.entries = purged
        new.configurations = history(of: configurations, through: log.purged)
        for entry in entries {
            let isWitness = witnesses.contains(node)
            let prefix = isWitness ? witnessed(entry, new, on: node) : found(entry, new, on: node)
            new.entries.append((entry.id.term, prefix, entry.proposedBytes))
            // The entry may come from a write whose completion was never reported.
            if !isWitness { guest?.appended(entry) }
            if entry.kind == .configuration { keep(entry, in: new) }
        }
        if new.entries.count < required {
            fail(
                "I21",
                "node \(node) lost entries: \(required) were acknowledged, but only \(new.entries.count) are left after the restart"
            )
        } else if required > log.purged.index.rawValue, required <= old.entries.count,
            new.entries[required - 1].prefix != old.entries[required - 1].prefix
        {
            fail("I21", "node \(node) restarted with different entries than it had acknowledged")
        }
        mirrors[node] = new
    }

    // MARK: Node status

    /// Checks the status of a node.
    ///
    /// - Parameters:
    ///   - isWriting: Whether the node's disk is busy.
    ///   - pausedUntil: The end of the node's last pause.
    package func look(at status: NodeStatus, isWriting: Bool, pausedUntil: Int64) {
        let node = status.id
        let position = Int(clamping: status.commitIndex.rawValue) - 1
        take(
            elections?.look(
                at: status, now: now(), isWriting: isWriting, pausedUntil: pausedUntil,
                knowsCommitInTerm: committed.indices.contains(position)
                    && committed[position].id.term == status.currentTerm,
                isAheadOfVoters: status.role == .leader && answers[node]?.isAheadOfVoters(status) ?? true))
        // Invariant I24: No message stops a node. A disk failure does, with a reason.
        guard status.role != .stopped || status.stopReason == nil else {
            return fail("I24", "node \(node) stopped: \(status.stopReason!)")
        }
        guard status.role != .stopped else { return }
        termHighest = max(termHighest, status.currentTerm)
        if status.role == .leader {
            checkLeader(status)
            watchAnswers(to: status, pausedUntil: pausedUntil)
            checkBounds(status)
            checkMatches(status)
        }
        if !witnesses.isEmpty { checkWitness(status) }
        checkConfiguration(status, isWriting: isWriting)
        checkChange(status)
        if !reads.granted.isEmpty { checkGrantedReads(status) }
        if let old = before[node] {
            if old.configurationID != status.configurationID, let configuration = old.configuration {
                reads.changed(node, from: configuration, now: now())
            }
            let (from, to) = (old.commitIndex, status.commitIndex)
            // Invariant I8: A running node's term, commit index, applied index, newest snapshot and first index never
            // decrease.
            if status.currentTerm < old.currentTerm {
                fail("I8", "node \(node): term \(old.currentTerm) to \(status.currentTerm)")
            }
            if to < from { fail("I8", "node \(node): commitIndex \(from) to \(to)") }
            if status.lastApplied < old.lastApplied { fail("I8", "node \(node): lastApplied decreased") }
            if status.role == .leader, old.role == .leader, old.currentTerm == status.currentTerm,
                status.last.index < old.last.index
            {
                fail("I2", "leader \(node) truncated its own log from \(old.last) to \(status.last)")
            }
        }
        if status.commitIndex > (before[node]?.commitIndex ?? 0) { checkCommit(status) }
        if status.role == .leader { checkReport(status) }
        if status.lastApplied > status.commitIndex { fail("I10", "node \(node) applied beyond its commitIndex") }
        if status.commitIndex > status.last.index { fail("I10", "node \(node) committed beyond the end of its log") }
        checkSnapshot(status)
        if let look = before[node] { look.take(status) } else { before[node] = PreviousStatus(status) }
    }

    /// Checks a node whose status has not changed since the last check.
    func lookAgain(at node: NodeID, isWriting: Bool, pausedUntil: Int64) {
        take(elections?.lookAgain(at: node, now: now(), isWriting: isWriting, pausedUntil: pausedUntil))
    }

    private func checkLeader(_ status: NodeStatus) {
        if status.currentTerm < termHighest, leaders[termHighest] != nil { reached(.twoLeaders) }
        guard let known = leaders[status.currentTerm] else {
            // A node may learn only now that it was elected long ago. It need not have what a later term has committed.
            let last = committedBy.lastIndex { $0 < status.currentTerm }
            leaders[status.currentTerm] = (status.id, last.map { $0 + 1 } ?? 0)
            return
        }
        if known.node != status.id {
            fail("I1", "nodes \(known.node) and \(status.id) both lead term \(status.currentTerm)")
        }
    }

    /// Returns the log in which this node has acknowledged an entry. If its disk was lost, that is the lost log, until
    /// the new incarnation has an entry at this index.
    func counted(_ node: NodeID, at index: LogIndex) -> Mirror {
        let mirror = mirrors[node]!
        guard mirror.prefix(at: index) == nil, let lost = lost[node], lost.prefix(at: index) != nil else {
            return mirror
        }
        return lost
    }

    /// Checks that an entry that a node considers committed is durable on a majority, and that its leader could commit
    /// it.
    ///
    /// Invariant I6: Committed entries are on a majority of disks, including crashed members'. What a leader counts for
    /// a peer is on that peer's disk, and was acknowledged in this term.
    ///
    /// Invariant I7: Committed entries are never truncated, changed or lost. A copy that the commit did not need may be
    /// lost to an earlier leader's late message, and is sent again.
    ///
    /// Invariant I11: A leader counts copies only of its own term's entries.
    private func checkCommit(_ status: NodeStatus) {
        let index = status.commitIndex
        if Int(index.rawValue) <= committed.count { return checkHeld(status) }
        var holders: [UInt64: [NodeID]] = [:]
        for id in nodes {
            if let prefix = counted(id, at: index).prefix(at: index) { holders[prefix, default: []].append(id) }
        }
        guard let nodes = holders.values.first(where: { isQuorum($0, of: index, by: status) }) else {
            return fail("I6", "node \(status.id) committed entry \(index), which is not on the disks of a majority")
        }
        let source = counted(nodes[0], at: index)
        if status.role == .leader, source.entries[Int(index.rawValue) - 1].term != status.currentTerm {
            fail(
                "I11",
                "leader \(status.id) committed entry \(index) of term \(source.entries[Int(index.rawValue) - 1].term) in term \(status.currentTerm)"
            )
        }
        checkDataCopies(of: index, heldBy: nodes, by: status)
        checkZones(of: index, heldBy: nodes, by: status)
        if let last = committed.last, source.prefix(at: last.id.index) != last.prefix {
            return fail(
                "I7", "entry \(index) was committed in a log that does not contain the committed entry \(last.id)")
        }
        for position in committed.count..<Int(index.rawValue) {
            let entry = source.entries[position]
            committed.append((LogID(term: entry.term, index: LogIndex(UInt64(position + 1))), entry.prefix))
            committedBy.append(status.currentTerm)
            committedAt.append(now())
            if let id = committed.last?.id, configurations[id] != nil { committedMembers = id }
        }
    }

    // MARK: Machine

    // Checks what the state machines apply, and what callers are told about it.

    /// Returns the index at which this command was applied, or nil.
    package func appliedIndex(_ serial: UInt64) -> LogIndex? { appliedSerials[serial] }

    /// Records that the client was told that this command certainly has no effect.
    ///
    /// Invariant I19: A command is never applied if its caller was told that nothing happened.
    package func refused(_ serial: UInt64) {
        refusedSerials.insert(serial)
        if appliedSerials[serial] != nil { fail("I19", "call \(serial) was refused after it had been applied") }
    }

    /// Invariant I5: All nodes apply the same commands, in order and after their commit, at the index the caller was
    /// told.
    package func applied(_ serial: UInt64, at id: LogID, on node: NodeID, state: UInt64) {
        if let other = applied[id.index] {
            if other.serial != serial {
                fail(
                    "I5",
                    "node \(node) applied command \(serial) at \(id), but another node applied command \(other.serial)")
            } else if other.state != state {
                fail("I20", "after entry \(id), node \(node) has a different state than another node had")
            }
        } else {
            applied[id.index] = (serial, state)
            if appliedSerials.updateValue(id.index, forKey: serial) != nil {
                fail("I18", "command \(serial) was applied twice, the second time at \(id) on node \(node)")
            }
            if refusedSerials.contains(serial) { fail("I19", "call \(serial) was refused, but applied at \(id)") }
        }
        if let last = appliedOn[node], id.index <= last { fail("I5", "node \(node) applied \(id) after entry \(last)") }
        appliedOn[node] = id.index
        if Int(id.index.rawValue) > committed.count { fail("I5", "node \(node) applied \(id), which is not committed") }
    }
}
