public import Raft

/// Checks that your own `Transport` gives the guarantees that a node relies on.
///
/// ```swift
/// let conformance = TransportConformance {
///     .init { id in
///         let transport = MyTransport(id)
///         return (transport, try await transport.listen())
///     }
/// }
/// for check in TransportConformance.Check.allCases {
///     if let violation = await conformance.violation(of: check) { print(violation) }
/// }
/// ```
///
/// The checks do not depend on a test framework. Call them from any test, one by one or all at once. Each check asks
/// for a new place, and starts and stops the transports of nodes 1 and 2 of the cluster `test` there. How the place is
/// cleaned up is up to you. The checks run in real time.
///
/// They cannot tell whether a transport authenticates its peers, or whether heartbeats wait behind snapshots.
public struct TransportConformance: Sendable {
    /// A network for two nodes. It may delay and reorder messages, but must lose none until it is silenced.
    public struct Place: Sendable {
        let open: @Sendable (NodeID) async throws -> (transport: any Transport, address: String)
        let silence: (@Sendable () async throws -> Void)?

        /// - Parameters:
        ///   - silence: Makes the existing connections drop everything in both directions without closing them, as a
        ///     firewall does that has lost its table. New connections must work. Nil if your test cannot do this:
        ///     ``Check/silentLinks`` then checks nothing.
        ///   - open: Returns a new transport for a node, and the address at which the other node reaches it. Do not call
        ///     `Transport.start(_:)`: the check does that.
        public init(
            silence: (@Sendable () async throws -> Void)? = nil,
            open: @escaping @Sendable (NodeID) async throws -> (transport: any Transport, address: String)
        ) {
            self.open = open
            self.silence = silence
        }
    }

    /// The checks.
    public enum Check: String, CaseIterable, Sendable {
        /// A link opens, and each node gets the other's whole hello.
        case opens
        /// Requests of every kind arrive unchanged, including the fields that are not public.
        case requests
        /// Replies of every kind arrive unchanged, on the link of their request. A path that is reusable carries several.
        case replies
        /// Each forwarded write arrives once and gets its reply, also if it is sent before the link has opened.
        case forwards
        /// Messages of almost 4 MiB arrive, also if as many are sent at once as a leader sends by default.
        case largeMessages
        /// No link opens if either node refuses the other. The caller learns the reason, and whether it was removed.
        case admission
        /// A node that is no longer accepted gets no request through, and its link closes. It can connect again.
        case admitsEachRequest
        /// No link opens to another node than the intended one, and no request arrives in another node's name.
        case identities
        /// A closed link sends nothing, and its observer gets no more events. Other links keep working.
        case closes
        /// A stopped transport accepts no link and sends nothing. The links to it close.
        case stops
        /// Links that have gone silent close, and a new link works.
        case silentLinks
        /// A probe reports no refusal for a node that listens, even if the node does not accept the caller.
        case probes
        /// A link opens at most once and before any reply, and closes at most once and last. No callback is made during
        /// a call into the transport. The other checks notice this too.
        case callbacks
    }

    let timeout: Duration
    let makePlace: @Sendable () async throws -> Place

    /// - Parameters:
    ///   - timeout: How long a check waits for each event, including the end of a silent link.
    ///   - makePlace: Creates a new place. Called once by each check.
    public init(timeout: Duration = .seconds(30), _ makePlace: @escaping @Sendable () async throws -> Place) {
        self.timeout = timeout
        self.makePlace = makePlace
    }

    /// Runs one check.
    ///
    /// - Returns: What the transport did wrong, or nil.
    public func violation(of check: Check) async -> TransportViolation? {
        do {
            let session = try await TransportSession(makePlace(), timeout: timeout)
            defer { session.end() }
            try await session.run(check)
            return nil
        } catch let mismatch as TransportMismatch {
            return TransportViolation(check: check, description: "\(check.rawValue): \(mismatch.text)")
        } catch {
            return TransportViolation(check: check, description: "\(check.rawValue): an error was thrown: \(error)")
        }
    }

    /// Runs every check.
    ///
    /// - Returns: All violations. Empty if the transport can be used.
    public func violations() async -> [TransportViolation] {
        var found: [TransportViolation] = []
        for check in Check.allCases {
            if let violation = await violation(of: check) { found.append(violation) }
        }
        return found
    }
}

/// A guarantee of `Transport` that a transport does not give.
public struct TransportViolation: Error, Hashable, Sendable, CustomStringConvertible {
    public let check: TransportConformance.Check
    /// The check, and what the transport did or failed to do.
    public let description: String
}

struct TransportMismatch: Error {
    let text: String
    init(_ text: String) { self.text = text }
}
