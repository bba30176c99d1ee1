public import Raft
package import RaftTransport

/// The error of a client's call, which also tells whether the call may have had an effect.
public struct RaftClientError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kind of error.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
        private let name: String
        private init(_ name: String) { self.name = name }
        public var description: String { name }

        /// The cluster refused the call, for example because a value is too large or a key invalid. The call had no
        /// effect, and would be refused again.
        public static let refused = Code("refused")
        /// No leader was found, or no node could be reached, before the deadline; or the disks of all voters are full.
        /// The call had no effect.
        public static let unavailable = Code("unavailable")
        /// The cluster has answered `until`, but no answer has met the condition in time.
        public static let deadlineExceeded = Code("deadlineExceeded")
        /// The write was sent, but its result did not arrive. It may have been applied, or may still be. Check before
        /// you repeat it.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// The requested changes or events have been deleted from the history.
        public static let compacted = Code("compacted")
        /// The position of a reader of events is of another history, such as the one before a restore.
        public static let historyReplaced = Code("historyReplaced")
        /// The session has expired, and the call certainly had no effect. The client repeats it in a new session.
        static let sessionExpired = Code("sessionExpired")
        /// The certificate does not allow the call, or one side rejected the certificate of the other. The call had no
        /// effect.
        public static let notAuthorized = Code("notAuthorized")
        /// The caller's task was cancelled before anything was sent, or during a read. The call had no effect.
        public static let cancelled = Code("cancelled")
    }

    /// Why a node has failed a call. Later releases may add reasons.
    public struct Reason: Hashable, Sendable, CustomStringConvertible {
        /// The name that nodes send.
        public let description: String
        private init(_ name: String) { description = name }

        /// Nil if the node has named no reason.
        init?(_ status: RPCStatus) {
            if status.isRevocation {
                self = .revoked
            } else if status.isHeld {
                self = .held
            } else if let name = status.detail?.code, name != "refused" {
                self.init(name)
            } else if status.code == .unimplemented {
                self = .unknownMethod
            } else {
                return nil
            }
        }

        /// The keys and values have reached the cluster's quota.
        public static let noSpace = Reason("noSpace")
        /// A host of the actor's group is near its memory limit, or there is no room for a new idempotency key. The call can
        /// be repeated once there is room.
        public static let noMemory = Reason("noMemory")
        /// The user has reached its own limit of bytes, leases or watches.
        public static let userLimit = Reason("userLimit")
        /// The lease has ended, or never existed.
        public static let noLease = Reason("noLease")
        /// A lease with the chosen id exists already.
        public static let leaseExists = Reason("leaseExists")
        /// A put was to keep the value or the lease of a key that does not exist.
        public static let keyAbsent = Reason("keyAbsent")
        /// A transaction changes a key twice.
        public static let duplicateKey = Reason("duplicateKey")
        /// A list of a transaction is longer than the node allows.
        public static let tooManyOperations = Reason("tooManyOperations")
        /// A read asks for a revision that does not exist yet.
        public static let futureRevision = Reason("futureRevision")
        /// Permissions began to apply while a command of a session was on its way. The client repeats it.
        public static let noCaller = Reason("noCaller")
        /// A call like this one has trapped or hangs, so it is not run until the quarantine ends.
        public static let held = Reason("held")
        /// The certificate of the client or of the node is revoked.
        public static let revoked = Reason("revoked")
        /// The node does not have the method of the call.
        static let unknownMethod = Reason("unknownMethod")
        /// The node has failed with this code, as in `.node(.quorumAtRisk)`.
        public static func node(_ code: RaftError.Code) -> Reason { Reason(code.description) }
    }

    /// Whether the call may have had an effect.
    public enum Outcome: Hashable, Sendable {
        case nothingHappened
        case unknown
    }

    /// The kind of error.
    public let code: Code
    /// What happened, with which values, and what to do about it.
    public let message: String
    /// The reason of the node that ``message`` quotes; nil if it gave none, or no node has answered. `==` ignores it.
    public let reason: Reason?
    public var outcome: Outcome { code == .outcomeUnknown ? .unknown : .nothingHappened }

    /// Creates an error, for tests and for wrappers of the client.
    public init(_ code: Code, _ message: String) { self.init(code, message, reason: nil) }

    /// Creates an error with a reason.
    public init(_ code: Code, _ message: String, reason: Reason?) {
        self.code = code
        self.message = message
        self.reason = reason
    }

    package init(_ code: Code, _ status: RPCStatus, from endpoint: String) {
        self.init(code, status.message(from: endpoint), reason: Reason(status))
    }

    public var description: String { message }
}

extension RaftClientError: CallFailure {
    package var needsUpgrade: Bool { reason == .node(.unsupportedByMembers) }
    package var isHeld: Bool { reason == .held }
}
