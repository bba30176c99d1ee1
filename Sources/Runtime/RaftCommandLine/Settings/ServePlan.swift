internal import Raft
package import RaftProcess
package import RaftStorage
internal import RaftTransport

/// What a `serve` command runs: the defaults, and over them the variables and flags of ``SettingTable``.
package struct ServePlan: Sendable {
    package var process: ProcessSettings
    /// Has no effect on a single node.
    package var host = HostFlags()
    package internal(set) var stopsAtEndOfInput = false
    package internal(set) var log = LogSettings()

    // These are checked against each other, and then become part of `process`.
    var members: ClusterConfiguration?
    var advertise: String?
    var peers = PeerListener(listen: "")
    var backup = BackupSettings(directory: "")

    init(_ kind: NodeStart.Starter) {
        let node =
            switch kind {
            case .host: Configuration(onHost: 1, cluster: "")
            case .server: Configuration(onServer: 1, cluster: "")
            case .program: Configuration(id: 1)
            }
        process = ProcessSettings(kind, node)
        process.usesFlags = true
        // If systemd cannot be reached, the report of the real start warns of that.
        process.system.reportWaiting = { try? Systemd.reportStart() }
    }

    /// Checks everything that can be checked without reading a file.
    ///
    /// - Parameter defaults: sees the required settings, and changes the defaults of the others.
    /// - Throws: a ``Failure`` with code ``Failure/Code/usage`` that names the flag or its variable.
    package init(
        _ kind: NodeStart.Starter, _ values: SettingValues, defaults: (inout ServePlan) -> Void = { _ in }
    ) throws(Failure) {
        self.init(kind)
        try values.checkSpelling(for: kind)
        if kind == .host { try values.checkIsNoWitness() }
        var given: [(setting: Setting, value: Setting.Given)] = []
        for setting in SettingTable.settings(of: kind) {
            if let value = try values.given(setting) { given.append((setting, value)) }
        }
        let flags = Set(given.map(\.setting.flag))
        do {
            for (setting, value) in given where setting.isRequired { try setting.value.set(&self, value) }
            defaults(&self)
            for (setting, value) in given {
                if let other = setting.needs.first, flags.isDisjoint(with: setting.needs) {
                    throw Failure(
                        .usage, "\(setting.flag) has no effect without \(other); add it, or leave \(setting.flag) out")
                }
                try setting.value.set(&self, value)
            }
        } catch {
            throw error as? Failure ?? Failure(.usage, "\(error)")
        }
        try completeMembers()
        if flags.contains("--peer-listen") { try completePeers() }
        if flags.contains("--backup") { try completeBackup(values) }
        let stored = [
            ("--data", process.directory), ("--backup", process.backup?.directory), ("--audit", process.options.audit),
        ]
        for case (let flag, let path?) in stored {
            try ServiceSandbox.check(path, of: flag, environment: values.environment)
        }
        let (least, heartbeat) = (process.node.electionTimeout.lowerBound, process.node.heartbeatInterval)
        guard least > heartbeat * 2 else {
            throw Failure(
                .usage,
                "--election-timeout \(least.formatted) is not above twice --heartbeat \(heartbeat.formatted); raise --election-timeout or lower --heartbeat"
            )
        }
    }

    // MARK: Settings that change several fields

    mutating func begin(_ origin: NodeStart.Origin) throws(Failure) {
        guard process.origin == .refuse else {
            throw Failure(.usage, "--bootstrap and --join exclude each other; give one of them")
        }
        process.origin = origin
    }

    mutating func boundTimers(from least: Duration) throws(Failure) {
        guard !process.node.environment.hasOwnTiming else {
            throw Failure(
                .usage,
                "--min-election-timeout has no effect with --election-timeout, which is used as it is; give one of them"
            )
        }
        process.node.timingBounds = least...max(least, .seconds(10))
    }

    mutating func fixTimers(heartbeat: Duration) {
        // The timers are no longer derived, so the lower bound must apply here.
        if let least = process.node.timingBounds?.lowerBound, least > process.node.electionTimeout.lowerBound,
            !process.node.environment.hasOwnTiming
        {
            process.node.electionTimeout = least...(least * 2)
        }
        process.node.heartbeatInterval = heartbeat
    }

    var maximumConnections: Int {
        get { process.limits.maximumConnections }
        set {
            process.limits.maximumConnections = newValue
            process.limits.reservedPeerConnections = min(process.limits.reservedPeerConnections, newValue / 4)
            process.limits.maximumHandshakes = min(process.limits.maximumHandshakes, newValue / 2)
        }
    }

    // MARK: Settings that belong together

    private mutating func completeMembers() throws(Failure) {
        let (id, isHost) = (process.node.id, process.kind == .host)
        let word = isHost ? "host" : "node"
        guard let members else {
            guard process.origin != .bootstrap else {
                throw Failure(.usage, "--bootstrap needs --members, the same list on each initial member")
            }
            guard isHost else { return }
            guard process.acceptsUnlistedHosts else {
                throw Failure(.usage, "--members is missing, and this host accepts only listed hosts; add it")
            }
            guard let advertise else {
                throw Failure(
                    .usage,
                    "--members is missing; add it, or after the first start --advertise with this host's address")
            }
            (process.hosts, host.recallsHosts) = ([id: advertise], true)
            return
        }
        guard let own = members.address(of: id) else {
            throw Failure(
                .usage, "--members does not name \(word) \(id), which is this \(word); it names \(members.addressList)")
        }
        if let advertise, own != advertise {
            throw Failure(
                .usage, "--advertise \(advertise), but --members says that \(word) \(id) is at \(own); make them agree")
        }
        if isHost { process.hosts = members.addresses } else { process.members = members }
    }

    private mutating func completePeers() throws(Failure) {
        guard (peers.certificate == nil) == (peers.key == nil) else {
            throw Failure(.usage, "--peer-cert and --peer-key belong together; give both")
        }
        process.peerListener = peers
    }

    private mutating func completeBackup(_ values: SettingValues) throws(Failure) {
        guard !process.node.environment.isWitness else {
            throw Failure(.usage, "--backup: a witness has no data; give the option to other members")
        }
        // An empty variable, as a template leaves it, must not mean plaintext.
        let flag = "--backup-encrypt"
        if values.flags[flag] == nil, let text = values.environment(Setting.variable(of: flag)) {
            backup.encrypt = try CommandWords.split(text, flag)
        }
        if let problem = backup.commandProblem(prefix: "--backup-") { throw Failure(.usage, problem) }
        guard backup.encrypt != nil || process.backup?.encrypt == nil else {
            throw Failure(
                .usage, "--backup replaces this program's settings, which encrypt backups; add --backup-encrypt")
        }
        process.backup = backup
    }
}
