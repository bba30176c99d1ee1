internal import Raft

/// One statement of a scenario. Tests/Data/Scenarios/README.md describes the language.
indirect enum Statement: Sendable {
    // Settings, before the first other statement.
    case setting(ScenarioSettings.Change)

    // Processes and disks.
    case start(NodeSet)
    case startWith(NodeSet, [StartOption])
    case crash(NodeSet, losingPower: Bool, afterChanges: Int?)
    case stop(NodeSet)
    case pause(NodeSet)
    case resume(NodeSet)
    case disk(NodeSet, DiskFault)
    case recover(NodeName)
    case campaign(NodeName)
    case onlyCampaigns(NodeName)
    case allCampaign

    // The network.
    case cut(from: NodeSet, to: NodeSet, isOneWay: Bool)
    case split([NodeSet])
    case heal
    case filter(TrafficControl.Action, Set<Traffic.Kind>, from: NodeSet, to: NodeSet, count: Int?)
    case letPass(Set<Traffic.Kind>, from: NodeSet, to: NodeSet)
    case letAllPass
    case release(TrafficControl.Order)

    // Faults with a course of their own. Without `maximumBytes`, the links lose all messages.
    case lastingCut(from: NodeSet, to: NodeSet, isOneWay: Bool, maximumBytes: Int?, LastingFault.Course)
    case lastingSlowDisk(NodeSet, ClosedRange<Int64>, LastingFault.Course)

    // Distances and speeds.
    case lasting(LastingChange)

    // Callers.
    case put(PutSpec, at: NodeName, session: String?, name: String?)
    case read(key: String, at: NodeName, ReadConsistency, name: String)
    case transfer(from: NodeName, to: NodeName?, name: String?)
    case ask(NodeName, RequestedChange, name: String?)
    case snapshot(at: NodeName, name: String?)
    case push(to: NodeName?, at: NodeName, name: String?)
    case session(String, at: NodeName)
    case close(String, at: NodeName, name: String)
    case retry(String, at: NodeName, name: String)
    case acknowledge(String)

    // Ghosts.
    case ghost(NodeSet, GhostAction)

    // Time.
    case at(TimedFault)
    case now(Fault)
    case wait(Duration)
    case mark(String)
    case name(String, NodeName)
    case repeatBlock(Int, [ScenarioLine])
    case endRepeat

    // Expectations.
    case expect(Condition)
    case within(Duration, Condition)
    case throughout(Duration, Condition)
    case expectAnswer(ExpectedAnswer)
    case finally(without: NodeSet?)
}

/// A statement with its place in the text.
struct ScenarioLine: Sendable {
    var number: Int
    var text: String
    var statement: Statement
}

/// A reference to one node.
enum NodeName {
    case id(NodeID)
    case leader
    case named(String)
}

enum NodeSet {
    case names([NodeName])
    case zone(String)
    case all
    /// All nodes that are not named at the other end of the connection.
    case others
}

enum DiskFault {
    case hangs
    case goesOn
    /// Only the writing of snapshots stops.
    case buildsHang
    case buildsGoOn
    case fails
    case takes(ClosedRange<Int64>)
    /// All data on the disk is lost.
    case isLost
}

/// A change of the network or the disks that is no fault: the end of the scenario does not undo it.
enum LastingChange {
    /// The additional time of a message between two zones, or between any two if nil.
    case distance(Duration, between: (String, String)?)
    case bandwidth(bytesPerSecond: Int)
    case network(ClosedRange<Int64>)
    case disks(ClosedRange<Int64>)
}

/// What an operator asks of a leader.
struct RequestedChange {
    var request: ConfigurationRequest
    var isGuarded: Bool
    var isForced: Bool
    var timeout: Duration
}

enum PutSpec {
    case one(key: String, value: String)
    case many(Int, padding: Int)
}

enum GhostAction {
    case follow
    case confirmOnly
    case fallSilent
    case askVote(NodeName, VoteRequest.Phase, term: Term, last: LogID, isTransfer: Bool)
    case append(NodeName, term: Term, previous: LogID, entries: [LogID], commit: LogIndex)
    case heartbeat(NodeName, term: Term, commit: LogIndex)
    case timeoutNow(NodeName, term: Term, last: LogID)
    case grant(NodeName, VoteRequest.Phase, of: Term?)
    case refuse(NodeName, VoteRequest.Phase, of: Term?, being: Term?)
    case accept(NodeName, endingAt: LogIndex?)
    case conflict(NodeName, endingAt: LogIndex?, hint: LogID)
    case confirm(NodeName)
    case rejectAppend(NodeName, being: Term)
    case rejectHeartbeat(NodeName, being: Term)
    case repeatAnswer
}

enum ExpectedAnswer {
    case granted
    case refused(Term?)
    case accepted(LogIndex)
    case conflict(at: LogIndex?, hint: LogID?)
    case rejected(Term)
    case confirmed
    case none(for: Duration)
}

enum Comparison: String {
    case equal = "="
    case atLeast = ">="
    case atMost = "<="
    func holds(_ a: UInt64, _ b: UInt64) -> Bool {
        switch self {
        case .equal: a == b
        case .atLeast: a >= b
        case .atMost: a <= b
        }
    }
}

enum Attribute {
    case role(NodeRole)
    case isDown
    case term(Comparison, Term)
    case log([LogID])
    case last(LogID)
    case durable(Comparison, LogIndex)
    case commit(Comparison, LogIndex)
    case applied(Comparison, LogIndex)
    case vote(NodeID?)
    case leader(NodeID?)
    case voters([NodeID])
    case learners([NodeID])
    case joint(Bool)
    case removed
    case snapshot(Comparison, LogIndex)
    case purged(Comparison, LogIndex)
    case tolerance(Int)
    case place(PlaceAttribute)
}

/// What a node's configuration records about places, and what a leader reports about copies.
enum PlaceAttribute {
    case zone(of: NodeID, String?)
    case witnesses([NodeID])
    case copies(Int)
    /// The minimum election timeout; zero if none is recorded.
    case recordedTimeout(Comparison, Duration)
    case clusterVersion(UInt64)
    case applicationVersion(UInt64)
    case holders([NodeID])
    case absent([NodeID])
    case catchingUp([NodeID])
}

/// Where an entry must be, by the simulated disks and the true zones. The disk of a witness does not count.
enum Whereabouts {
    case disks(NodeSet, isExact: Bool)
    case zones(atLeast: Int)
}

enum CallState: String {
    case ok, refused, unknown, pending
    /// Any state but pending.
    case settled
}

indirect enum Condition {
    case aLeader
    case oneLeader
    case noLeader
    case leads(NodeSet, Bool, Term?)
    case node(NodeSet, [Attribute])
    case agree(NodeSet)
    case committed(LogID, Bool)
    case entryStored(LogID, Whereabouts)
    /// About every acknowledged write of this name.
    case writesStored(String, Whereabouts)
    case count(Comparison, Int, Set<Traffic.Kind>, from: NodeSet, to: NodeSet, since: String)
    case term(NodeSet, Comparison, above: UInt64, since: String)
    case sameLeader(since: String)
    case call(String, CallState)
    /// Both writes have the same result.
    case answersAs(String, String)
    case fails(String, String)
    /// The call was refused with an error of this name.
    case refused(String, code: String)
    case sees(String, String, Bool)
    /// The value is nil if the key must not exist.
    case reads(String, String?)
}
