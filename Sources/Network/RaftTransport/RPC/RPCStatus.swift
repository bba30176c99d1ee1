/// The error with which a call ended. Codes have the same numbers and meanings as in gRPC.
public struct RPCStatus: Error, Hashable, Sendable, CustomStringConvertible {
    /// A gRPC status code. Unknown codes from a newer peer are preserved.
    public struct Code: Hashable, Sendable, RawRepresentable, CustomStringConvertible {
        public let rawValue: UInt8
        public init(rawValue: UInt8) { self.rawValue = rawValue }

        /// The call succeeded.
        public static let ok = Code(rawValue: 0)
        /// The caller cancelled the call.
        public static let cancelled = Code(rawValue: 1)
        /// An error without further information.
        public static let unknown = Code(rawValue: 2)
        /// The request is invalid, regardless of the server's state.
        public static let invalidArgument = Code(rawValue: 3)
        /// The call did not finish in time. It may still take effect.
        public static let deadlineExceeded = Code(rawValue: 4)
        /// The requested object does not exist.
        public static let notFound = Code(rawValue: 5)
        /// The object to be created already exists.
        public static let alreadyExists = Code(rawValue: 6)
        /// The caller's certificate does not allow the call.
        public static let permissionDenied = Code(rawValue: 7)
        /// A limit was reached. Try again later.
        public static let resourceExhausted = Code(rawValue: 8)
        /// The server's current state does not allow the call.
        public static let failedPrecondition = Code(rawValue: 9)
        /// The call was aborted, for example because it conflicted with another one.
        public static let aborted = Code(rawValue: 10)
        /// A number in the request is outside the valid range.
        public static let outOfRange = Code(rawValue: 11)
        /// The server has no such method.
        public static let unimplemented = Code(rawValue: 12)
        /// The server found a violation of its own invariants.
        public static let `internal` = Code(rawValue: 13)
        /// No server can handle the call at the moment.
        public static let unavailable = Code(rawValue: 14)
        /// Stored data is damaged.
        public static let dataLoss = Code(rawValue: 15)
        /// One side does not accept the other's certificate.
        public static let unauthenticated = Code(rawValue: 16)

        private static let names = [
            "ok", "cancelled", "unknown", "invalidArgument", "deadlineExceeded", "notFound", "alreadyExists",
            "permissionDenied", "resourceExhausted", "failedPrecondition", "aborted", "outOfRange", "unimplemented",
            "internal", "unavailable", "dataLoss", "unauthenticated",
        ]
        public var description: String {
            Int(rawValue) < Self.names.count ? Self.names[Int(rawValue)] : "code \(rawValue)"
        }
    }

    /// The kind of error.
    public var code: Code
    /// What happened, the values involved, and what to do. At most 1024 bytes are transmitted.
    public var message: String
    /// Machine-readable details, in a format that depends on the method. At most 4096 bytes are transmitted.
    public var details: [UInt8]
    /// Whether the request may have reached the server. False only when it certainly did not: the call had no effect
    /// there and can safely be repeated on another server.
    public var wasSent: Bool
    /// With `unauthenticated`: whether a certificate of the handshake is revoked. It is not transmitted.
    package var isRevocation = false
    /// Whether that is the caller's certificate, according to a server that has proved its identity.
    var isOwnRevocation = false
    /// Whether the server has accepted the caller's certificate, and then ended the connection for another reason.
    var isAfterAdmission = false

    static let maximumMessageBytes = 1024
    static let maximumDetailBytes = 4096

    /// `details` is an encoded `ErrorDetail`, or empty. `wasSent` is false only if the request certainly never left.
    public init(_ code: Code, _ message: String, details: [UInt8] = [], wasSent: Bool = true) {
        self.code = code
        self.message = message
        self.details = details
        self.wasSent = wasSent
    }

    public var description: String { "\(code): \(message)" }
}
