package import Raft

/// The kinds of actors that run together, and who may call them. Hosts, clients and tests share this type.
///
/// ```swift
/// enum Shop: ActorService {
///     static let actors: [any ReplicatedActor.Type] = [Inventory.self]
///     static func allows(_ call: ActorCall) -> Bool { call.isQuery || call.callerName == "checkout" }
/// }
/// ```
public protocol ActorService: SendableMetatype, ActorServiceForms {
    /// All kinds of actors.
    static var actors: [any ReplicatedActor.Type] { get }
    /// The number of Raft groups over which the actors are hashed, from 1 to 256; 32 by default. It can never change.
    ///
    /// Fewer groups are faster, because more messages share a batch. But at most this many hosts can lead, and a slow
    /// message delays its whole group. Take about two for each host that the service may ever have.
    static var groupCount: Int { get }
    /// The number of hosts that hold each group, if there are that many. From 1 to 7; 3 by default.
    static var replicaCount: Int { get }
    /// The `Configuration.applicationVersion` of this release; 0 by default.
    ///
    /// It is independent of the cluster version, which belongs to the library. A service that an earlier release of the
    /// library has begun, and whose cluster version is held, differs in these ways:
    ///
    /// - Below 8, the key of an effect is its place in the log, `context.random` can be guessed, and a refusal leaves its key
    ///   free even if the message has done something.
    /// - Below 7, effects are not logged. If they contain a `UUID()`, or a release changes them without
    ///   `if context.version`, a pending one can run under another key.
    /// - Below 6, the keys of one call's effects follow their order, so do not request effects in a loop over a `Set`.
    /// - Below 5, replicas that send different messages between actors, as in a loop over a `Set`, can lose one and
    ///   apply another twice.
    /// - Below 5, nothing is parked. A message whose name is quarantined for all actors stops all later ones between
    ///   its two groups. Any other quarantined message goes back to `undelivered`, and is lost if no actor handles it.
    ///   Quarantined replies wait for `raft held retry replies`.
    /// - Below 5, a repetition with an idempotency key must have the same bytes. A key is also stored for a refused
    ///   message.
    static var version: UInt32 { get }
    /// How long a group remembers a caller's idempotency key and the reply to its message; 24 hours by default.
    ///
    /// The value of the host that takes the message counts, not that of the client's build.
    /// On each replica, a key takes at most 100 bytes plus the size of its reply.
    static var keyLifetime: Duration { get }

    /// Decides whether a client may make a call, before it enters the log. Runs on any thread, and must not block.
    ///
    /// A message also needs a certificate of role `client`, and a query `client` or `client-read`. The hosts' own calls are
    /// always allowed.
    static func allows(_ call: ActorCall) -> Bool
}

extension ActorService {
    public static var groupCount: Int { 32 }
    public static var replicaCount: Int { 3 }
    public static var version: UInt32 { 0 }
    public static var keyLifetime: Duration { .seconds(24 * 3600) }

    static var keySeconds: UInt32 { max(UInt32(clamping: keyLifetime.clampedSeconds), 1) }

    /// - Throws: what is wrong with the declarations.
    package static func validate() throws(RaftError) {
        if let fault = ActorCatalog.of(Self.self).fault { throw fault }
    }

    package static func groupIndex(of kind: String, _ id: String) -> Int { groupOfActor(kind, id, among: groupCount) }

    /// Why a group must not serve an actor; nil if it is the right one.
    static func misrouting(of kind: String, _ id: String, to index: Int) -> String? {
        let right = groupIndex(of: kind, id)
        guard right != index else { return nil }
        return
            "this actor belongs to group \(right) of \(groupCount), not to group \(index); call it through ActorClient"
    }
}

/// Returns mix(FNV-1a of the kind, FNV-1a of the id) mod `groupCount`, computed in 64 bits with `StableHash`.
///
/// Stored data depends on this function; another one needs other names for the groups.
func groupOfActor(_ kind: String, _ id: String, among groupCount: Int) -> Int {
    Int(hashOfActor(kind, id) % UInt64(groupCount))
}

func hashOfActor(_ kind: String, _ id: String) -> UInt64 {
    // Several times faster than iterating over `utf8`.
    var kind = kind
    var id = id
    return StableHash.mix(kind.withUTF8 { StableHash.fnv($0) }, id.withUTF8 { StableHash.fnv($0) })
}

extension Topic {
    init(kind: String, id: String) { self.init(hash: hashOfActor(kind, id)) }
}
