/// The error with which a call ended. Codes have the same numbers and meanings as in gRPC.
@usableFromInline
package struct RPCStatus: Error, Hashable, Sendable, CustomStringConvertible {
    /// A gRPC status code. Unknown codes from a newer peer are preserved.
    @usableFromInline
    package struct Code: Hashable, Sendable, RawRepresentable, CustomStringConvertible {
        @usableFromInline
        package let rawValue: UInt8
        @usableFromInline
        package init(rawValue: UInt8) { self.rawValue = rawValue }

        /// The call succeeded.
        package static let ok = Code(rawValue: 0)
        /// The caller cancelled the call.
        package static let cancelled = Code(rawValue: 1)
        /// An error without further information.
        package static let unknown = Code(rawValue: 2)
        /// The request is invalid, regardless of the server's state.
        @usableFromInline
        package static let invalidArgument = Code(rawValue: 3)
        /// The call did not finish in time. It may still take effect.
        package static let deadlineExceeded = Code(rawValue: 4)
        /// The requested object does not exist.
        package static let notFound = Code(rawValue: 5)
        /// The object to be created already exists.
        package static let alreadyExists = Code(rawValue: 6)
        /// The caller's certificate does not allow the call.
        package static let permissionDenied = Code(rawValue: 7)
        /// A limit was reached. Try again later.
        package static let resourceExhausted = Code(rawValue: 8)
        /// The server's current state does not allow the call.
        package static let failedPrecondition = Code(rawValue: 9)
        /// The call was aborted, for example because it conflicted with another one.
        package static let aborted = Code(rawValue: 10)
        /// A number in the request is outside the valid range.
        package static let outOfRange = Code(rawValue: 11)
        /// The server has no such method.
        package static let unimplemented = Code(rawValue: 12)
        /// The server found a violation of its own invariants.
        @usableFromInline
        package static let `internal` = Code(rawValue: 13)
        /// No server can handle the call at the moment.
        package static let unavailable = Code(rawValue: 14)
        /// Stored data is damaged.
        package static let dataLoss = Code(rawValue: 15)
        /// One side does not accept the other's certificate.
        package static let unauthenticated = Code(rawValue: 16)

        private static let names = [
            "ok", "cancelled", "unknown", "invalidArgument", "deadlineExceeded", "notFound", "alreadyExists",
            "permissionDenied", "resourceExhausted", "failedPrecondition", "aborted", "outOfRange", "unimplemented",
            "internal", "unavailable", "dataLoss", "unauthenticated",
        ]
        @usableFromInline
        package var description: String {
            Int(rawValue) < Self.names.count ? Self.names[Int(rawValue)] : "code \(rawValue)"
        }
    }

    /// The kind of error.
    package var code: Code
    /// What happened, the values involved, and what to do. At most 1024 bytes are transmitted.
    package var message: String
    /// Machine-readable details, in a format that depends on the method. At most 4096 bytes are transmitted.
    package var details: [UInt8]
    /// Whether the request may have reached the server. False only when it certainly did not: the call had no effect
    /// there and can safely be repeated on another server.
    package var wasSent: Bool
    /// With `unauthenticated`: whether a certificate of the handshake is revoked. It is not transmitted.
    package var isRevocation = false
    /// Whether that is the caller's certificate, according to a server that has proved its identity.
    var isOwnRevocation = false
    /// Whether the server has accepted the caller's certificate, and then ended the connection for another reason.
    var isAfterAdmission = false

    static let maximumMessageBytes = 1024
    static let maximumDetailBytes = 4096

    /// `details` is an encoded `ErrorDetail`, or empty. `wasSent` is false only if the request certainly never left.
    @usableFromInline
    package init(_ code: Code, _ message: String, details: [UInt8] = [], wasSent: Bool = true) {
        self.code = code
        self.message = message
        self.details = details
        self.wasSent = wasSent
    }

    @usableFromInline
    package var description: String { "\(code): \(message)" }
}
