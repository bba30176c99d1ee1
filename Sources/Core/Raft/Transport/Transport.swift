/// The connections between nodes. `TLSTransport` in RaftTransport is for production, ``LocalNetwork`` connects nodes
/// in one process, and tests use the simulator's network. A program can provide its own.
///
/// A transport must deliver each request or reply completely and unchanged, or not at all. They have up to 4 MiB. Some
/// of their fields are not public, so send the `protobuf` that RaftTransport gives each message. It must check the
/// identities of both nodes, so that ``PeerRequest/sender`` can be trusted. It need not send anything again: Raft
/// tolerates loss, delay, duplicates and reordering.
///
/// ``PeerRequest/forward(_:)`` is the exception, because it stands for a client's call. It must arrive at most once, as
/// on any connection. If it or its reply may have been lost, the link must close.
///
/// **A link that goes silent must close** within seconds, and the next link must not use its connection. A node keeps a
/// link until it closes, so without this a firewall that forgets its connections stops the cluster for good. TCP alone
/// takes many minutes to notice: send keepalives, and close a connection on which nothing arrives.
///
/// A transport makes its callbacks on any thread, but never during a call into it. `TransportConformance` in
/// RaftSimulation checks these duties.
///
/// With a transport of your own, nothing is compressed, a linearizable read at a follower always takes two round trips,
/// and members of a superseded generation do not stop.
public protocol Transport: AnyObject, Sendable {
    /// Begins to accept requests for this node. Called once.
    ///
    /// - Throws: If it cannot listen. The node then does not start.
    func start(_ receiver: any PeerReceiver) throws

    /// Opens a link on which this node sends requests to a member. Returns at once; `observer` receives the events of
    /// the link. `address` always comes from a configuration, never from an unknown node.
    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink

    /// Like ``connect(to:at:observer:)``, but for snapshots. A heartbeat must never wait behind such bulk data, so a
    /// transport with connections uses a separate one. By default there is no difference between the two methods.
    func connectForSnapshot(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink

    /// Tries to connect to a member's address. Calls `refused` if the connection attempt itself, below any encryption,
    /// is refused or reset: nothing listens there, so the member's process has ended.
    ///
    /// Do not call `refused` if the attempt succeeds or gets no answer, nor for a later refusal (of a certificate, or
    /// because of a limit). After a successful attempt, the transport may make more within one or two heartbeats.
    ///
    /// The default implementation never calls `refused`. The node then notices the end of a leader by its election
    /// timeout.
    func probe(_ peer: NodeID, at address: String, refused: @escaping @Sendable () -> Void)

    /// A hint that a link to this member may be needed without warning, for an election. A transport whose connections
    /// take time to open should keep one ready. The hint is repeated about once per second while it holds.
    ///
    /// The default implementation does nothing.
    func prepareConnection(to peer: NodeID, at address: String)

    /// Closes the listener and every link. Callbacks end before this method returns, or soon after.
    func stop()
}

extension Transport {
    public func connectForSnapshot(
        to peer: NodeID, at address: String, observer: any PeerLinkObserver
    ) -> any PeerLink {
        connect(to: peer, at: address, observer: observer)
    }

    public func probe(_ peer: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {}

    public func prepareConnection(to peer: NodeID, at address: String) {}
}

/// A one-way link for requests to one peer.
public protocol PeerLink: AnyObject, Sendable {
    /// Sends a request. The observer receives the reply, if there is one. Has no effect after the link has closed.
    func send(_ request: PeerRequest)
    /// Closes the link. The observer receives no more events.
    func close()
}

/// Receives the events of a ``PeerLink``.
public protocol PeerLinkObserver: AnyObject, Sendable {
    /// The link has reached the peer and has checked its identity. `incarnation` is from the peer's hello. Called at
    /// most once, before any reply.
    func linkOpened(_ incarnation: Incarnation)
    /// Like ``linkOpened(_:)``, with everything that the peer has said about itself. A transport calls one of the two. With
    /// this one, a leader knows what the peer can read before it sends anything. The default calls the other method.
    func linkOpened(to peer: Hello)
    func linkReceived(_ reply: PeerReply)
    /// The link could not be opened, has broken, or has gone silent. Called at most once, as the last event.
    func linkClosed(_ reason: LinkFailure)
}

extension PeerLinkObserver {
    public func linkOpened(to peer: Hello) { linkOpened(peer.incarnation) }
}

/// An observer that opens its link again after every failure. A transport may let it wait until the peer can be reached.
package protocol PatientLinkObserver: PeerLinkObserver {}

/// The reason why a link has ended, for the log and `NodeStatus`.
public struct LinkFailure: Error, Hashable, Sendable, CustomStringConvertible {
    public var reason: String
    /// Whether the peer said that this node was removed from the cluster.
    public var isRemoval: Bool
    /// `reason` is a message for the log that also says what to do.
    public init(_ reason: String, isRemoval: Bool = false) {
        self.reason = reason
        self.isRemoval = isRemoval
    }
    public var description: String { reason }

    /// Returns the reason without `address` at its beginning, for messages that already contain the address.
    func reason(at address: String) -> String {
        reason.hasPrefix("\(address): ") ? String(reason.dropFirst(address.count + 2)) : reason
    }
}

/// The interface of a node for its transport.
public protocol PeerReceiver: AnyObject, Sendable {
    /// The identity that this node sends at the beginning of a connection. It can be read on any thread, and it can
    /// change.
    var hello: Hello { get }
    /// Decides whether to serve and to call the peer that presented `hello`. The transport has already checked that the
    /// peer's certificate matches it.
    ///
    /// Called on any thread, when a connection begins and again for each request, because the configuration may have
    /// changed. If a peer is no longer accepted, its connection is closed; it may connect again.
    func admit(_ hello: Hello) -> Admission
    /// Handles a request. `reply` is used at most once.
    func receive(_ request: PeerRequest, reply: any ReplyPath)
    /// Reports that a connection from `peer` has ended abnormally, as when its process was killed. Called on any
    /// thread. A transport that cannot detect this need not call it; see ``Transport/probe(_:at:refused:)``.
    func connectionBroke(from peer: NodeID)

    /// For the nodes of this library. Leave it nil.
    @_documentation(visibility: internal)
    var peerHooks: PeerHooks? { get }
}

extension PeerReceiver {
    public func connectionBroke(from peer: NodeID) {}
    @_documentation(visibility: internal)
    public var peerHooks: PeerHooks? { nil }
}

/// Sends a reply to the sender of one request.
public protocol ReplyPath: AnyObject, Sendable {
    /// Sends the reply. Can be called on any thread. Has no effect if the connection has closed.
    func send(_ reply: PeerReply)
    /// Whether later replies to the same sender can be sent in the same way, too. A node then lets its neighbours pass on
    /// a distant leader's entries, and answers the leader itself. False by default.
    var isReusable: Bool { get }
}

extension ReplyPath {
    public var isReusable: Bool { false }
}

/// The identity of a node. Nodes exchange it first on every connection between them.
public struct Hello: Hashable, Sendable {
    /// The cluster's name, as in its certificates.
    public var cluster: String
    public var node: NodeID
    public var incarnation: Incarnation
    /// The cluster generation id: the checksum of the cluster's first entry, or nil if the node has no entry yet. It
    /// keeps apart two clusters that have the same name but were bootstrapped separately.
    package var bootstrap: UInt64?
    /// The id of the newest configuration in the node's log.
    package var configuration: LogID
    /// The cluster history that the node's log belongs to. Nil if the log does not name one.
    package var history: ClusterHistory?
    /// What the node can read and apply.
    public var versions = SupportedVersions()
    /// Whether the node is a witness. A leader must know that before it counts anything that the node acknowledges.
    public var isWitness = false
    /// Whether the node has set the data of an earlier incarnation aside, and asks for its place.
    package var isRejoining = false
    /// Whether the node reads several forwarded commands in one request. The transport sets it when it opens a link,
    /// because it must carry several replies to such a request.
    package var takesForwardedBatches = false

    package init(
        cluster: String, node: NodeID, incarnation: Incarnation, bootstrap: UInt64?, configuration: LogID,
        history: ClusterHistory? = nil
    ) {
        self.cluster = cluster
        self.node = node
        self.incarnation = incarnation
        self.bootstrap = bootstrap
        self.configuration = configuration
        self.history = history
    }
}

/// Whether a node accepts a peer that has presented its identity.
public enum Admission: Hashable, Sendable {
    case accepted
    /// The peer is refused. The reason is logged here and also sent to the peer, which has already shown a valid
    /// certificate.
    case refused(String)
    /// The peer used to be a member and was removed, so it is refused permanently and must be told so.
    case removed(String)
}
