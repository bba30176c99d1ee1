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
        /// No leader was found, or no node could be reached, before the deadline. The call had no effect.
        public static let unavailable = Code("unavailable")
        /// The write was sent, but its result did not arrive. It may have been applied, or may still be. Check before
        /// you repeat it.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// The requested changes have been deleted from the history.
        public static let compacted = Code("compacted")
        /// The session has expired, and the call certainly had no effect. The client repeats it in a new session.
        static let sessionExpired = Code("sessionExpired")
        /// The certificate does not allow the call, or one side rejected the certificate of the other. The call had no
        /// effect.
        public static let notAuthorized = Code("notAuthorized")
        /// The caller's task was cancelled before anything was sent, or during a read. The call had no effect.
        public static let cancelled = Code("cancelled")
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
    public var outcome: Outcome { code == .outcomeUnknown ? .unknown : .nothingHappened }

    /// Creates an error, for tests and for wrappers of the client.
    public init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    public var description: String { message }
}
