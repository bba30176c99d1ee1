public import Raft
internal import RaftKeyValueModel
internal import RaftStorage
public import RaftTransport

/// The settings of one node as a service.
///
/// It also has the properties of `ProcessOptions`, such as `metrics` and `backup`, and of `KeyValueSettings`, such as `quota`.
@dynamicMemberLookup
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

    /// The node's id and cluster, as in its certificate, and its timers and limits.
    ///
    /// The server sets `applicationVersion`, `maximumCommandBytes` and `tracer` itself. It fits `maximumHeldBytes` to the
    /// disk, and also `snapshotPolicy` and `maximumKeptBytes` unless you change them.
    public var node: Configuration
    /// The address to listen on, as `host:port`. With port 0, the kernel chooses a port.
    public var listen: String
    /// The data directory.
    public var data: String
    /// The certificate, its key, and which certificates of others are accepted.
    public var tls: TLSFiles
    /// The initial members.
    ///
    /// On a later start they must be the members in the log. If their addresses differ, the node tries both, and the
    /// leader writes the new ones to the log. So members find each other again even if all of them have new addresses.
    public var members: ClusterConfiguration?
    public var firstStart = FirstStart.refuse
    /// Whether this node votes but keeps no data (`WitnessMachine`). Its clients are sent to the leader.
    public var isWitness = false
    fileprivate var process = ProcessOptions()
    fileprivate var keyValue = KeyValueSettings()

    /// The highest value of `maximumTransactionCount`.
    public static let largestMaximumTransactionCount = KeyValueTransaction.maximumCount

    /// A snapshot is created after this many bytes of log, or as many as the state has if that is more. After a power
    /// cut, a node replays up to this much log when it starts.
    static let snapshotLogBytes = 256 << 20

    /// The maximum size of one command, whatever `maximumValueBytes` is: it must fit into a message between nodes. A
    /// compare-and-swap with two values of the default maximum size fits, with its key.
    public static let maximumCommandBytes = 15 << 18
    /// The highest value of `maximumValueBytes`.
    public static let largestMaximumValueBytes = KeyValueSettings.largestValueBytes
    /// The maximum total size of the two values of a compare-and-swap. The rest is for the key and the encoding.
    static let maximumPairBytes = maximumCommandBytes - 1024

    /// Creates the settings of a server from those that have no default.
    public init(
        id: NodeID, cluster: String, listen: String, data: String, certificate: String, key: String, ca: String
    ) {
        node = Configuration(onServer: id, cluster: cluster)
        self.listen = listen
        self.data = data
        tls = TLSFiles(certificate: certificate, key: key, ca: ca)
    }

    /// Reads or sets one of the options that every process has.
    public subscript<Value>(dynamicMember option: WritableKeyPath<ProcessOptions, Value>) -> Value {
        get { process[keyPath: option] }
        set { process[keyPath: option] = newValue }
    }

    /// Reads or sets one of the settings of the key-value store.
    public subscript<Value>(dynamicMember setting: WritableKeyPath<KeyValueSettings, Value>) -> Value {
        get { keyValue[keyPath: setting] }
        set { keyValue[keyPath: setting] = newValue }
    }
}

extension ProcessSettings {
    package init(_ own: ServerConfiguration) {
        self.init(.server, own.node)
        node.environment.isWitness = own.isWitness
        directory = own.data
        listen = own.listen
        tls = own.tls
        members = own.members
        origin =
            switch own.firstStart {
            case .bootstrap: .bootstrap
            case .join: .join
            case .refuse: .refuse
            }
        options = own.process
        keyValue = own.keyValue
    }
}
