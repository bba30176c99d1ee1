/// An error of a node.
///
/// Check ``outcome`` first: it says whether a failed command certainly had no effect or may have been applied.
///
/// To catch it inside a closure, write `do throws(RaftError)`, or the caught error has the type `any Error`. Inside a
/// loop, end with an unconditional `catch`, because a `catch where …` alone crashes the Swift 6.3 compiler.
///
/// A cancelled call throws ``Code/cancelled`` with an outcome. To throw a `CancellationError` instead, call
/// `try Task.checkCancellation()` where you catch it.
public struct RaftError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kind of error. `docs/reference/errors.md` lists the codes by topic.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
        private let name: String
        private init(_ name: String) { self.name = name }
        /// The code with a name from the network. It may be one that this release does not know.
        package init(named name: String) { self.name = name }
        public var description: String { name }

        /// The errors that a leader can return for a write, and therefore for a forwarded write.
        package static let ofWrites: [Code] = [
            .notLeader, .overloaded, .outcomeUnknown, .deadlineExceeded, .stopped, .leaderChanged, .notAuthorized,
            .tooLarge, .sessionExpired, .replyDropped, .corrupt, .outOfSpace, .stateMachine, .storage,
            .invariantViolated, .unsupportedByMembers, .keyReused, .noMemory,
        ]

        /// This node is not the leader, or reaches no leader. Nothing happened.
        ///
        /// Ask the node that ``RaftError/leader`` names. If it is nil, ask another node after a pause.
        public static let notLeader = Code("notLeader")
        /// A limit of ``Configuration`` is reached, or the leader cannot apply the command in time. Nothing happened.
        ///
        /// This is backpressure. Back off with jitter, and try again.
        public static let overloaded = Code("overloaded")
        /// The command entered the log or was sent to the leader, but its result never arrived. It may already be
        /// applied, or may be later.
        ///
        /// Repeat a read. Before you repeat a write, check the state or use a session. After a membership change, check
        /// the members.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// The deadline passed.
        ///
        /// Repeat a read. Before you repeat a write, check ``RaftError/outcome``. After a membership change, check the
        /// members.
        public static let deadlineExceeded = Code("deadlineExceeded")
        /// The caller's task was cancelled.
        ///
        /// Repeat a read. Before you repeat a write, check ``RaftError/outcome``. After a membership change, check the
        /// members.
        public static let cancelled = Code("cancelled")
        /// The node has stopped, or is stopping.
        ///
        /// Ask another node. Before you repeat a write, check ``RaftError/outcome``.
        public static let stopped = Code("stopped")
        /// This node cannot prove that its state is as recent as the read requires. Nothing happened.
        ///
        /// Ask the leader or another node.
        public static let tooStale = Code("tooStale")
        /// This node has not caught up or is closed, or writes are stopped. Nothing happened.
        ///
        /// Ask another node, or see `docs/operations/repair.md`.
        public static let unavailable = Code("unavailable")
        /// Events or changes after the reader's position are no longer kept. Nothing happened.
        ///
        /// Read the state again, and follow from there.
        public static let compacted = Code("compacted")
        /// The reader's position is of another history, such as the one before a restore. Nothing happened.
        ///
        /// Read the state again, and follow from there.
        public static let historyReplaced = Code("historyReplaced")
        /// The command's option `term` names one term, and the node leads in another. Nothing happened.
        ///
        /// Read the state again, and decide whether to repeat the command.
        public static let leaderChanged = Code("leaderChanged")
        /// The original caller of a forwarded write is not allowed to make it. Nothing happened.
        ///
        /// Correct the command, or the caller's permissions.
        public static let notAuthorized = Code("notAuthorized")
        /// The command is larger than ``Configuration/maximumCommandBytes``. Nothing happened.
        ///
        /// Split the command, or raise the limit on all members.
        public static let tooLarge = Code("tooLarge")
        /// Some member may be unable to apply the command (``ReplicatedCommand/requiredVersion``). Nothing happened.
        ///
        /// Update all members first: see `docs/library/change-your-program.md`.
        public static let unsupportedByMembers = Code("unsupportedByMembers")
        /// The node already belongs to a cluster. Nothing happened.
        ///
        /// Correct the request.
        public static let alreadyInitialized = Code("alreadyInitialized")
        /// A setting or an address is unusable, the members cannot work together, or the state machine does not support
        /// an option of the call. Nothing happened.
        ///
        /// Correct what the message names.
        public static let invalidConfiguration = Code("invalidConfiguration")
        /// The leader lost leadership for another reason during a transfer.
        ///
        /// Check ``RaftError/outcome``, and which node leads. The target may still start an election.
        public static let transferFailed = Code("transferFailed")
        /// That node already leads. Nothing happened.
        ///
        /// Name another node, or do nothing.
        public static let alreadyLeader = Code("alreadyLeader")
        /// That node's preference is ``LeadershipPreference/never``, it is a witness or closed, or it
        /// does not reach a majority of the voters. Nothing happened.
        ///
        /// Name another node.
        public static let mayNotLead = Code("mayNotLead")
        /// Another leadership transfer is in progress. Nothing happened.
        ///
        /// Try again when it has ended.
        public static let transferInProgress = Code("transferInProgress")
        /// That node is too far behind to become leader soon. Nothing happened.
        ///
        /// Let the node catch up, and try again.
        public static let targetLags = Code("targetLags")
        /// That node cannot be reached, or has not answered recently. Nothing happened.
        ///
        /// Find out why the node is silent.
        public static let targetSilent = Code("targetSilent")
        /// No other voter can take over leadership at the moment. Nothing happened.
        ///
        /// Let a voter catch up, or find out why the voters are silent.
        public static let noSuccessor = Code("noSuccessor")
        /// The target did not become leader within an election timeout. The old leader continues to lead. The target
        /// may still start an election if the request reaches it late.
        ///
        /// Check which node leads.
        public static let transferTimedOut = Code("transferTimedOut")
        /// Another membership change is in progress. Nothing happened.
        ///
        /// Try again soon.
        public static let changeInProgress = Code("changeInProgress")
        /// There is no change of voters in progress to redirect. Nothing happened.
        ///
        /// Correct the request.
        public static let notInProgress = Code("notInProgress")
        /// The leader has not committed an entry of its own term yet, so it may not know the latest configuration.
        /// Nothing happened.
        ///
        /// Try again soon.
        public static let notCommittedInTerm = Code("notCommittedInTerm")
        /// The configuration has changed since the caller read it. Nothing happened.
        ///
        /// Check the members, and decide again.
        public static let membershipChanged = Code("membershipChanged")
        /// Another call redirected this change, so it ends with different voters than this caller requested.
        ///
        /// Check the members, and decide again.
        public static let changeRedirected = Code("changeRedirected")
        /// The node is not a member. Nothing happened, unless the error's outcome says otherwise.
        ///
        /// Correct the request.
        public static let unknownNode = Code("unknownNode")
        /// That node is a voter, not a learner. Nothing happened.
        ///
        /// Correct the request.
        public static let notALearner = Code("notALearner")
        /// That node is a learner, not a voter. Nothing happened.
        ///
        /// Correct the request.
        public static let notAVoter = Code("notAVoter")
        /// The change would leave no voters. Nothing happened.
        ///
        /// Correct the request.
        public static let emptyMembership = Code("emptyMembership")
        /// The learner is too far behind to become a voter. If the error's outcome is unknown, the node has already
        /// been added as a learner.
        ///
        /// Let the node catch up, or find out why it is silent.
        public static let learnerLags = Code("learnerLags")
        /// Too few voters or zones would answer after the change. The cluster could then no longer commit anything, or
        /// elect a leader to undo the change. Nothing happened, or the change was undone; the members are unchanged.
        ///
        /// Bring back or remove the silent members, or pass `forced`.
        public static let quorumAtRisk = Code("quorumAtRisk")
        /// The session does not exist: it expired, was closed, or was never registered. This attempt had no effect, but
        /// an earlier attempt of the same command may have.
        ///
        /// Check the state before you repeat the command. With a session of your own, register a new one.
        public static let sessionExpired = Code("sessionExpired")
        /// The command **was** applied, but its reply exceeded the session's limits and is gone. Or the client had
        /// already acknowledged the command's number, as when two clients hold one session; then the command may not
        /// have been applied. This attempt had no effect.
        ///
        /// Read the state.
        public static let replyDropped = Code("replyDropped")
        /// A snapshot could not be built or sent. The node continues, and keeps its log.
        ///
        /// Remove the cause that the message names.
        public static let snapshotFailed = Code("snapshotFailed")
        /// From a call: the command cannot be decoded. If the outcome is unknown, the command **was** applied, but its
        /// reply cannot be decoded. From a node that stops: the data on disk is damaged, or a later release wrote it.
        ///
        /// Correct the command, or read the state if it was applied. If the node stops, follow the message. After
        /// damage, replace the member or let it rejoin: see `docs/operations/members.md`.
        public static let corrupt = Code("corrupt")
        /// The data directory belongs to another node, is in use, is unexpectedly empty, or has been superseded.
        ///
        /// Check the path, the mount and other processes. `docs/reference/generations.md` explains when a directory is
        /// superseded.
        public static let wrongDirectory = Code("wrongDirectory")
        /// The disk failed.
        ///
        /// Follow the message. After damage, replace the member or let it rejoin: see `docs/operations/members.md`.
        public static let storage = Code("storage")
        /// The disk of the leader is full, or that of the intended leader, or full disks leave no quorum. Nothing
        /// happened.
        ///
        /// Free space. The node resumes by itself when there is room again.
        public static let outOfSpace = Code("outOfSpace")
        /// The caller has used this idempotency key for another command. Nothing happened.
        ///
        /// Use a new key.
        public static let keyReused = Code("keyReused")
        /// There is no room for a new idempotency key. Nothing happened.
        ///
        /// Add memory, or wait until keys expire.
        public static let noMemory = Code("noMemory")
        /// The transport cannot listen, or a certificate or key is unusable.
        ///
        /// Correct the address or the file that the message names.
        public static let transport = Code("transport")
        /// The state machine threw an error, or cannot decode an entry. Other members may stop too.
        ///
        /// Correct your program, or skip the entry: see `docs/operations/repair.md`.
        public static let stateMachine = Code("stateMachine")
        /// The node broke one of its own invariants, and stops. This is a bug in the library.
        ///
        /// Report it.
        public static let invariantViolated = Code("invariantViolated")
    }

    /// What happened to the command.
    public enum Outcome: Hashable, Sendable {
        /// It had no effect and never will.
        case nothingHappened
        /// It may have been applied, or may be later. Check before you repeat it.
        case unknown
    }

    /// The causes of ``Code/corrupt`` that decide whether a node rejoins.
    package enum Corruption: Sendable {
        /// This node's entries are damaged beyond repair.
        case lostEntries
        /// Another member knows of entries that this node had, although its files look intact.
        case oldCopy
        /// The bytes are as they were written, perhaps by a later release.
        case unknownFormat
    }

    /// The fields are behind one reference to keep the error small: messages, effects and the status are copied often
    /// and seldom hold an error.
    private final class Contents: Sendable {
        let code: Code
        let message: String
        let outcome: Outcome
        let leader: LeaderHint?
        let corruption: Corruption?
        let cause: (any Sendable)?

        init(
            _ code: Code, _ message: String, _ outcome: Outcome, _ leader: LeaderHint?, _ corruption: Corruption? = nil,
            cause: (any Sendable)? = nil
        ) {
            self.corruption = corruption
            self.cause = cause
            self.code = code
            self.message = message
            self.outcome = outcome
            self.leader = leader
        }
    }
    private let contents: Contents

    /// The kind of error.
    public var code: Code { contents.code }
    /// A description of the error: what happened, with which values, and what to do.
    public var message: String { contents.message }
    /// What happened to the command.
    public var outcome: Outcome { contents.outcome }
    /// With ``Code/notLeader``: the leader, as far as this node knows.
    public var leader: LeaderHint? { contents.leader }

    /// Creates an error. Storage, transports and state machines may throw it, too. The message should say what
    /// happened, with which values, and what to do.
    public init(_ code: Code, _ message: String, outcome: Outcome = .nothingHappened, leader: LeaderHint? = nil) {
        contents = Contents(code, message, outcome, leader)
    }

    package init(_ code: Code, _ message: String, cause: (any Sendable)?) {
        contents = Contents(code, message, .nothingHappened, nil, cause: cause)
    }

    package init(_ corruption: Corruption, _ message: String, cause: (any Sendable)? = nil) {
        contents = Contents(.corrupt, message, .nothingHappened, nil, corruption, cause: cause)
    }

    private struct Hold {}

    package init(
        _ code: Code, _ message: String, outcome: Outcome = .nothingHappened, leader: LeaderHint? = nil, isHeld: Bool
    ) {
        contents = Contents(code, message, outcome, leader, cause: isHeld ? Hold() : nil)
    }

    /// Whether the call is held, because one like it has trapped or hangs: see `docs/library/traps.md`.
    public var isHeld: Bool { contents.cause is Hold }

    private struct Handover {}

    init(_ code: Code, _ message: String, leader: LeaderHint?, mayBeHandover: Bool) {
        contents = Contents(code, message, .nothingHappened, leader, cause: mayBeHandover ? Handover() : nil)
    }

    /// Whether the node that refuses has just had a leader, so that the next one may be known in a moment.
    var mayBeHandover: Bool { contents.cause is Handover }

    private init(_ contents: Contents) { self.contents = contents }

    /// The same error, as it applies to all attempts at a call.
    func with(message: String, outcome: Outcome) -> RaftError {
        RaftError(Contents(code, message, outcome, leader, corruption, cause: cause))
    }

    private struct QuorumFull {}

    /// Creates the refusal of a write that no quorum has room for.
    package static func quorumFull(_ message: String) -> RaftError {
        RaftError(.outOfSpace, message, cause: QuorumFull())
    }

    /// Whether full disks leave no quorum, so that a retry fails until space is freed.
    package var isQuorumFull: Bool { contents.cause is QuorumFull }

    package var corruption: Corruption? { contents.corruption }
    /// What the message says, as a value, for callers that need more than ``code``. It does not cross the network.
    package var cause: (any Sendable)? { contents.cause }

    public static func == (a: RaftError, b: RaftError) -> Bool {
        a.contents === b.contents
            || (a.code == b.code && a.message == b.message && a.outcome == b.outcome && a.leader == b.leader)
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(code)
        hasher.combine(message)
        hasher.combine(outcome)
        hasher.combine(leader)
    }

    /// The message on one line. It may quote a client, and a program's own log may not escape line ends.
    public var description: String { MemberText.escaped(message) }

    /// Converts an error that storage, a transport or a state machine threw. A `RaftError` is kept as it is; any other
    /// error becomes a message.
    ///
    /// - Parameter text: Precedes the description of the thrown error.
    package init(_ thrown: any Error, or code: Code, _ text: String = "") {
        self = thrown as? RaftError ?? RaftError(code, "\(text)\(thrown)")
    }
}

/// A leader and its address.
public struct LeaderHint: Hashable, Sendable {
    public let id: NodeID
    public let address: String?
    package init(id: NodeID, address: String?) {
        self.id = id
        self.address = address
    }
}

extension Result {
    package var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
}
