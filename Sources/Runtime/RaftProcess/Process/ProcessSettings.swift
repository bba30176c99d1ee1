package import Logging
internal import NIOCore
package import Raft
internal import RaftPlatform
package import RaftStorage
package import RaftTransport

/// The description of a running process: a key-value server, a program's node, or a host of many groups.
///
/// The table of settings in RaftCommandLine fills it from flags and variables, and the public option types convert to it.
@dynamicMemberLookup
package struct ProcessSettings: Sendable {
    package let kind: NodeStart.Starter
    /// Whether messages name the flags of `serve`, instead of the arguments in Swift.
    package var usesFlags: Bool
    /// The settings of the node, or of each replica of a host.
    package var node: Configuration
    package var directory = ""
    package var listen = ""
    package var tls = TLSFiles(certificate: "", key: "", ca: "")
    package var options = ProcessOptions()
    package var system = ProcessSystem()

    /// What to do if the directory is empty.
    package var origin = NodeStart.Origin.refuse
    /// The initial members of a single node.
    package var members: ClusterConfiguration?

    /// The addresses given to a host, its own among them.
    package var hosts: [NodeID: String] = [:]
    package var acceptsUnlistedHosts = true
    /// The count of processors follows the limits of a container.
    package var threads = HostThreads(processorCount: System.coreCount)
    /// Of each group of actors.
    package var maximumEffectCount = 16
    package var effectTimeout = Duration.seconds(60)
    /// Whether the process is ours to end if a query does not return.
    package var endsAfterHang = false

    /// Whether the audit records that are in no file pass the logger's level, so that a flag cannot lose them unnoticed.
    package var logsAuditAtEveryLevel = false
    package var keyValue = KeyValueSettings()

    package init(_ kind: NodeStart.Starter, _ node: Configuration) {
        self.kind = kind
        self.node = node
        usesFlags = kind == .server
        // The users of a server must not be able to end each other's sessions, so they share nothing.
        // A host has the limit for each of its groups, and a burst may reach all of them.
        if kind != .server { self.node.maximumSharedReplyBytes = kind == .host ? 8 << 20 : 256 << 20 }
    }

    package subscript<Value>(dynamicMember option: WritableKeyPath<ProcessOptions, Value>) -> Value {
        get { options[keyPath: option] }
        set { options[keyPath: option] = newValue }
    }

    /// Makes all paths absolute, so that the program may change its working directory. That of `health` must stay short.
    package mutating func resolvePaths() {
        let base = WorkingDirectory()
        directory = base.resolve(directory)
        tls = tls.resolved(in: base)
        options.audit = options.audit.map(base.resolve)
        keyValue.traces = keyValue.traces.map(base.resolve)
        if let folder = options.backup?.directory { options.backup?.directory = base.resolve(folder) }
        guard var peers = options.peerListener else { return }
        peers.certificate = peers.certificate.map(base.resolve)
        peers.key = peers.key.map(base.resolve)
        peers.ca = peers.ca.map(base.resolve)
        peers.crl = peers.crl.map(base.resolve)
        options.peerListener = peers
    }

    /// Checks the generation, and then lets `prepare` look at the directory before it is opened.
    package func beginStart(_ prepare: (inout NodeStart) throws(RaftError) -> Void) throws(RaftError) -> NodeStart {
        guard options.changesProcess || raft_sockets_leave_signals() else {
            throw RaftError(
                .invalidConfiguration,
                "changesProcess is false, but SwiftNIO would make this process ignore SIGPIPE; call signal(SIGPIPE, SIG_IGN) first"
            )
        }
        try GenerationGuard(self).checkStart()
        var start = NodeStart(node, in: directory, kind == .host ? .join : origin, members: members, by: kind)
        start.usesFlags = usesFlags
        try prepare(&start)
        return start
    }

    /// Reads the certificates, and checks that they are those of this node in this cluster.
    package func loadCertificates(_ logger: Logger) throws(RaftError) -> TLSContext {
        var serials = RevokedSerials()
        let damagedCount = serials.insert(encoded: RevocationFile(.serials, in: directory).read())
        if damagedCount > 0 {
            logger.error(
                "\(damagedCount) lines of \(directory)/revoked or its copy are damaged; `raft status` shows whether this member lacks revocations"
            )
        }
        let context = try TLSContext(
            tls.beside(options.peerListener), keptLists: RevocationFile(in: directory).read(), keptSerials: serials)
        let principal = context.principal
        func refuse(_ reason: String, _ advice: String) -> RaftError {
            RaftError(.transport, "\(tls.certificate) names \(principal.uri): \(reason); \(advice)")
        }
        guard principal.role == .peer else {
            throw refuse("not a node's certificate", "issue one with `raft cert issue --role peer`")
        }
        guard principal.cluster == node.cluster else {
            throw refuse("the cluster is \"\(node.cluster)\"", "correct --cluster or use that cluster's certificate")
        }
        guard principal.node == node.id else {
            throw refuse("this is node \(node.id)", "correct --id or use that node's certificate")
        }
        if tls.acceptsTLS12 {
            logger.warning(
                "TLS 1.2 is accepted from clients and administrators: anyone who can read the network traffic can see their certificates"
            )
        }
        return context
    }

    private var bothOption: String { usesFlags ? "--peers-on-both" : "acceptsMembersOnBoth" }

    /// Loads the certificates for members.
    func routes(_ tls: TLSContext, _ logger: Logger) throws(RaftError) -> PeerRoutes {
        guard let peerListener = options.peerListener else { return PeerRoutes(tls) }
        if peerListener.acceptsMembersOnBoth {
            logger.warning(
                "members are also accepted at \(listen), by the clients' authorities; remove \(bothOption) once all addresses have a part for members"
            )
        }
        let peers = try peerListener.context(beside: tls)
        return PeerRoutes(tls, peers: peers, isSeparate: !peerListener.acceptsMembersOnBoth)
    }

    /// Asks the old members before a recovery, with this node's certificates.
    package func askOldMembers(of survivor: Survivor, _ logger: Logger) async throws(RaftError) -> [OldMember] {
        let routes = try self.routes(try loadCertificates(logger), logger)
        let resources = ProcessResources()
        let answers = await OldMembers(of: survivor, on: resources.loops.nodeLoop.eventLoop).ask(routes)
        await resources.close()
        // The questions of a cancelled task end like those to silent members.
        guard !Task.isCancelled else { throw RaftError(.cancelled, "node \(node.id) was stopped before its recovery") }
        return answers
    }

    /// Checks that this node and the others can call each other, so that a rolling restart stops at its first node.
    ///
    /// - Parameter areGiven: false for those in the log, whose earlier addresses the members still try.
    func check(addresses: [NodeID: String], areGiven: Bool, _ logger: Logger) throws(RaftError) {
        // A node that joins may have only the configurations from before its time.
        guard let own = addresses[node.id] else { return }
        guard let peerListener = options.peerListener else {
            guard MemberAddress(own).peer != nil else { return }
            let text =
                "this node's address \(own) names a listener for members, but it has none; set \(usesFlags ? "--peer-listen" : "options.peerListener")"
            guard areGiven else { return logger.warning("\(text), or use `raft member move`") }
            throw RaftError(.invalidConfiguration, text)
        }
        let lacking = addresses.filter { MemberAddress($0.value).peer == nil }
        guard !peerListener.acceptsMembersOnBoth, let (id, address) = lacking.min(by: { $0.key < $1.key }) else {
            return
        }
        let remedy =
            areGiven
            ? "write \(address)+HOST:PORT, or set \(bothOption)"
            : "start with \(bothOption), and run `raft member move \(id) \(address)+HOST:PORT`"
        throw RaftError(.invalidConfiguration, "the address of node \(id) names no listener for members; \(remedy)")
    }

    /// Checks the addresses in the log, and those that the operator has given to replace them.
    func check(_ newest: ClusterConfiguration?, _ settings: Configuration, _ logger: Logger) throws(RaftError) {
        guard let newest else { return }
        let given = settings.environment.addressesAreOld ? [:] : settings.addresses
        let tried = newest.addresses.merging(given) { MemberAddress($0).peer == nil ? $1 : $0 }
        try check(addresses: tried, areGiven: false, logger)
    }
}

extension ClusterConfiguration {
    package var addresses: [NodeID: String] { Dictionary(members.map { ($0.id, $0.address) }) { $1 } }
}
