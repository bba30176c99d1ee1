public import Raft
internal import RaftKeyValueModel
internal import RaftStorage
public import RaftTransport

/// The settings of one node as a service.
public struct ServerConfiguration: Sendable {
    /// What to do if the data directory is empty.
    public enum FirstStart: Hashable, Sendable {
        /// Refuse to start: for an existing member, an empty directory means a lost disk or a wrong path.
        case refuse
        /// Create a new cluster with ``ServerConfiguration/members``.
        case bootstrap
        /// Wait until the leader of an existing cluster adds this node.
        case join
    }

    /// This node's id, as in its certificate.
    public var id: NodeID
    /// The cluster's name, as in the certificates.
    public var cluster: String
    /// The address to listen on, as `host:port`. With port 0, the kernel chooses a port.
    public var listen: String
    /// The address for metrics, as `host:port`; nil for no metrics. They are served over mutual TLS to certificates of
    /// role metrics, observer or admin.
    public var metrics: String?
    /// The file to which the spans of traced calls are written, one JSON object in each line; nil for none. One call a second
    /// is then traced even if its client does not ask for it.
    public var traces: String?
    /// The file that records changes of members and permissions, backups and refusals, one JSON object in each line; nil
    /// for the node's log.
    public var audit: String?
    /// The path of a Unix socket at which `raft health` can ask whether the node is ready; nil for none.
    public var health: String?
    /// Regular backups; nil for none. A witness makes none, because it has no data.
    public var backup: BackupSettings?
    /// The address at which other nodes reach this one; nil means its entry in ``members``, else ``listen``.
    public var advertise: String?
    /// The data directory.
    public var data: String
    /// The path of the certificate, like those of ``key`` and ``ca`` a PEM file.
    public var certificate: String
    public var key: String
    public var ca: String
    /// The path of the revocation lists of the authorities in ``ca``; nil for no check for revocation.
    public var crl: String?
    /// What to do with a certificate whose authority has no current revocation list. Has no effect without ``crl``.
    public var revocation = RevocationPolicy.failClosed
    /// The path of the rules for certificates without a `raft://` URI: see `IdentityFile`. Nil refuses those.
    public var identities: String?
    /// Whether TLS 1.2 is accepted: see `TLSFiles.acceptsTLS12`.
    public var acceptsTLS12 = false
    /// A separate listener for members; nil to accept them where clients connect.
    public var peerListener: PeerListener?
    /// Limits for connections and messages.
    public var limits = TransportLimits()
    /// The initial members.
    ///
    /// On a later start they must be the members in the log. If their addresses differ, the node tries both, and the
    /// leader writes the new ones to the log. So members find each other again even if all of them have new addresses.
    public var members: ClusterConfiguration?
    public var firstStart = FirstStart.refuse
    /// Whether a node with damage that it cannot repair sets its data aside, and returns as a new incarnation in its former
    /// role. That needs a leader that can commit without it. If the damage stops the node, its next start does this.
    public var rejoins = false
    /// How often the node may rejoin within a day, at least 1. Further damage stops it, because its disk is probably failing.
    public var maximumRejoinCount = 3
    /// See `Configuration.electionTimeout`: without a value of yours, the leader derives the timers from round trips and pauses.
    public var electionTimeout: ClosedRange<Duration> = .milliseconds(1000)...(.milliseconds(2000)) {
        didSet { hasOwnTiming = true }
    }
    /// See `Configuration.heartbeatInterval`.
    public var heartbeatInterval: Duration = .milliseconds(100) { didSet { hasOwnTiming = true } }
    /// Whether an operator has chosen the timers.
    public private(set) var hasOwnTiming = false
    /// See `Configuration.timingBounds`.
    public var timingBounds: ClosedRange<Duration>? = Configuration(id: 1).timingBounds
    /// The data center, rack or cloud zone of this node; nil if it is not known.
    public var zone: String?
    /// See `Configuration.raisesClusterVersion`.
    public var raisesClusterVersion = true
    /// See `Configuration.compressesForDistantMembers`.
    public var compressesForDistantMembers = true
    /// See `Configuration.joinsDrill`.
    public var joinsDrill = false
    /// Whether this node votes but keeps no data (`WitnessMachine`). Its clients are sent to the leader.
    public var isWitness = false
    /// The maximum clock drift in parts per million, 0 to 500 000: see `Configuration.maximumClockDrift`.
    public var maximumClockDrift = 1000
    /// See `Configuration.promotesLearners`; the next two are the settings of the same names there.
    public var promotesLearners = false
    public var steadyInterval: Duration = .seconds(5)
    public var preferenceInterval: Duration = .seconds(5)
    /// See `Configuration.scrubInterval`.
    public var scrubInterval: Duration = .seconds(86_400)
    /// While this node leads, it transfers leadership to another zone once two thirds of the writes have come from there for
    /// this long. Within ``followingPeriods``; nil for never. Has no effect while a zone or a member is preferred.
    public var followsWritesAfter: Duration?
    /// The valid range. Clients report their writes about once a second, so shorter periods would be decided by chance.
    public static let followingPeriods = Configuration.followingPeriods
    /// The maximum rate at which a snapshot is sent to one member, in bytes per second and within ``snapshotRates``;
    /// nil for no limit.
    public var maximumSnapshotBytesPerSecond: Int?
    /// The valid range. At the lowest rate, a piece of 256 KiB is sent every four seconds.
    public static let snapshotRates = (64 << 10)...(1 << 40)
    /// See `Configuration.maximumSnapshotBytes`.
    public var maximumSnapshotBytes = 1 << 40
    /// The largest value accepted from clients, in bytes; at most ``largestMaximumValueBytes``.
    public var maximumValueBytes = KeyValueSettings().maximumValueBytes
    /// The maximum number of comparisons in a client's transaction, and of operations in each of its lists: 1 to
    /// ``largestMaximumTransactionCount``.
    public var maximumTransactionCount = KeyValueSettings().maximumTransactionCount
    /// The maximum number of watches open on this node. Each also counts as a call of its connection.
    public var maximumWatchCount = KeyValueSettings().maximumWatchCount
    /// How much of the history of changes is kept while this node leads. Unless it is set, more is kept while a client of
    /// etcd compacts the history itself.
    public var history = HistoryLimits() { didSet { hasOwnHistory = true } }
    private(set) var hasOwnHistory = false
    /// The size of the keys and values, in bytes, at which puts and new leases are refused; at least 1 MiB. Nil for an
    /// eighth of the disk. The lowest quota of all voters applies.
    public var quota: Int?
    public static let largestMaximumTransactionCount = KeyValueTransaction.maximumCount

    /// A snapshot is created after this many bytes of log, or as many as the state has if that is more. After a power
    /// cut, a node replays up to this much log when it starts.
    static let snapshotLogBytes = 256 << 20

    /// The maximum size of one command, whatever ``maximumValueBytes`` is: it must fit into a message between nodes. A
    /// compare-and-swap with two values of the default maximum size fits, with its key.
    public static let maximumCommandBytes = 15 << 18
    public static let largestMaximumValueBytes = KeyValueSettings.largestValueBytes
    /// The maximum total size of the two values of a compare-and-swap. The rest is for the key and the encoding.
    static let maximumPairBytes = maximumCommandBytes - 1024

    public init(
        id: NodeID, cluster: String, listen: String, data: String, certificate: String, key: String, ca: String
    ) {
        self.id = id
        self.cluster = cluster
        self.listen = listen
        self.data = data
        self.certificate = certificate
        self.key = key
        self.ca = ca
    }
}

extension ServerConfiguration: ServingOptions {}

extension ProcessSettings {
    package init(_ own: ServerConfiguration) {
        self.init(.server, Configuration(id: own.id, cluster: own.cluster))
        adopt(own)
        (directory, listen, members) = (own.data, own.listen, own.members)
        origin =
            switch own.firstStart {
            case .bootstrap: .bootstrap
            case .join: .join
            case .refuse: .refuse
            }
        (rejoins, maximumRejoinCount) = (own.rejoins, own.maximumRejoinCount)
        tls = TLSFiles(certificate: own.certificate, key: own.key, ca: own.ca, crl: own.crl, revocation: own.revocation)
        tls.acceptsTLS12 = own.acceptsTLS12
        tls.identities = own.identities.map { IdentityFile($0, cluster: own.cluster) }

        if own.hasOwnTiming {
            (node.electionTimeout, node.heartbeatInterval) = (own.electionTimeout, own.heartbeatInterval)
        }
        (node.timingBounds, node.maximumClockDrift) = (own.timingBounds, own.maximumClockDrift)
        (node.zone, node.environment.isWitness) = (own.zone, own.isWitness)
        node.raisesClusterVersion = own.raisesClusterVersion
        node.joinsDrill = own.joinsDrill
        node.compressesForDistantMembers = own.compressesForDistantMembers
        (node.promotesLearners, node.steadyInterval) = (own.promotesLearners, own.steadyInterval)
        (node.preferenceInterval, node.scrubInterval) = (own.preferenceInterval, own.scrubInterval)
        node.maximumSnapshotBytesPerSecond = own.maximumSnapshotBytesPerSecond
        node.maximumSnapshotBytes = own.maximumSnapshotBytes

        (keyValue.maximumValueBytes, keyValue.maximumWatchCount) = (own.maximumValueBytes, own.maximumWatchCount)
        (keyValue.maximumTransactionCount, keyValue.quota) = (own.maximumTransactionCount, own.quota)
        (node.followsWritesAfter, keyValue.traces) = (own.followsWritesAfter, own.traces)
        guard own.hasOwnHistory else { return }
        keyValue.historyRevisions = Int(clamping: own.history.maximumRevisions)
        (keyValue.historyBytes, keyValue.historyAge) = (own.history.maximumBytes, own.history.maximumAge)
    }
}
