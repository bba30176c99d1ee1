/// Whether a node that does not lead forwards a write to the leader and returns the result to the caller.
///
/// A write is forwarded only once. If the receiving node no longer leads, the caller gets ``RaftError/Code/notLeader``
/// with a hint, as it would without forwarding. The outcome is as reliable as without forwarding, too: nothing has
/// happened if the write was not sent; it is unknown if the link broke after the write was sent and before the result
/// arrived.
/// It is also unknown if the leader has been replaced, and has been silent for 1 s.
public enum Forwarding: Hashable, Sendable {
    /// The node refuses the write, and names the leader as a hint.
    case never
    /// The node forwards the write on behalf of `caller`, or of the program that runs the node if `caller` is nil.
    case toLeader(for: ForwardedCaller? = nil)
}

/// The client on whose behalf a node forwards a write. Only members exchange this. The leader decides by it whether to
/// accept the write; a node's own identity gives no client additional rights.
public struct ForwardedCaller: Hashable, Sendable, CustomStringConvertible {
    /// The client's identity as authenticated by the node, such as the URI in the certificate of its connection.
    public let identity: String
    /// The called method, such as its full name.
    public let method: String
    /// What the transport knows about the client's connection, in its own encoding. Equality ignores it.
    package var origin: [UInt8] = []
    /// A name that has more than 255 bytes of UTF-8 or a control character is replaced by a text that says so. It is
    /// not shortened, because the result might be somebody else's name.
    public init(identity: String, method: String) {
        self.identity = Self.sound(identity)
        self.method = Self.sound(method)
    }

    private static func sound(_ name: String) -> String {
        let isSound = name.utf8.count <= 255 && name.utf8.allSatisfy { $0 >= 32 && $0 != 127 }
        return isSound ? name : "(a name of \(name.utf8.count) bytes that is not passed on)"
    }

    public static func == (a: ForwardedCaller, b: ForwardedCaller) -> Bool {
        a.identity == b.identity && a.method == b.method
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(identity)
        hasher.combine(method)
    }

    public var description: String { "\(identity) (\(method))" }
}

extension String {
    /// Returns the longest prefix of at most `count` bytes of UTF-8 that does not split a character. Repeated calls
    /// return the same string.
    package func cut(toBytes count: Int) -> String {
        guard utf8.count > count else { return self }
        var end = utf8.index(startIndex, offsetBy: count)
        while end.samePosition(in: unicodeScalars) == nil { end = utf8.index(before: end) }
        return String(self[..<end])
    }
}

/// What a node needs to forward a write and to return the result to the caller.
final class ForwardCall: Sendable {
    typealias Succeed = @Sendable (_ output: ArraySlice<UInt8>, _ position: Int) throws -> Void

    let caller: ForwardedCaller?
    /// When the caller stops waiting; nil if there is no deadline.
    let deadline: Instant?
    /// Passes the leader's output for the command at a position to its caller. Throws if the bytes are not a valid output.
    /// The commands of a proposal are answered in their order.
    let succeed: Succeed

    init(_ caller: ForwardedCaller?, deadline: Instant?, succeed: @escaping Succeed) {
        self.caller = caller
        self.deadline = deadline
        self.succeed = succeed
    }
}

extension Forwarding {
    /// Whether commands with these two settings can be forwarded in one request.
    func isSame(as other: Forwarding) -> Bool {
        switch (self, other) {
        case (.never, .never), (.toLeader(nil), .toLeader(nil)): true
        case (.toLeader(let caller?), .toLeader(let other?)): caller == other && caller.origin == other.origin
        default: false
        }
    }

    /// What is needed to forward a pending call with this type of output; nil if it must not be forwarded.
    func forward<Output: Sendable>(
        _ call: PendingCall, decodedBy codec: OutputCodec<Output>, deadline: Instant?
    ) -> ForwardCall? {
        guard case .toLeader(let caller) = self else { return nil }
        let call = unsafeDowncast(call, to: TypedCall<Output>.self)
        return ForwardCall(caller, deadline: deadline) { bytes, _ in call.succeed(try codec.decode(bytes)) }
    }

    func forward(_ call: PendingSessionCall, deadline: Instant?) -> ForwardCall? {
        guard case .toLeader(let caller) = self else { return nil }
        return ForwardCall(caller, deadline: deadline) { bytes, _ in
            call.succeed(SessionID(try UInt64(decoding: bytes)))
        }
    }
}
