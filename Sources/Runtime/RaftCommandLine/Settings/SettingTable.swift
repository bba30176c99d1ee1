internal import Logging
internal import Raft
internal import RaftProcess
package import RaftStorage
internal import RaftTransport

/// The settings under one heading of the help. It is a type because that is how ArgumentParser tells groups apart.
package protocol SettingSection: Sendable {
    static var title: String { get }
    static var settings: [Setting] { get }
}

/// Every setting of `raft serve`, and of `serve` in a `NodeProgram` or `ActorProgram`. They are applied in this order.
///
/// A new setting is a row here, and the field that it sets. The help and docs/reference/settings.md are made from the rows.
package enum SettingTable {
    package static let sections: [any SettingSection.Type] = [
        Identity.self, FirstStart.self, Certificates.self, Peers.self, Timers.self, Leading.self, Storage.self,
        Limits.self,
        Monitoring.self,
    ]

    package static func settings(of kind: NodeStart.Starter) -> [Setting] {
        sections.flatMap { $0.settings }.filter { $0.scope.contains(kind) }
    }

    private static let members = Setting.Value.text("list") { $0.members = try MembersArgument.parse($1.text) }
    private static let electionTimeout = Setting.Value.time(.upToADay) {
        $0.process.node.electionTimeout = $1...($1 * 2)
    }

    enum Identity: SettingSection {
        static let title = "Identity"
        static let settings = [
            Setting(
                "--id", .all,
                .text("n", range: "1 or more") { plan, given in
                    guard let id = UInt64(given.text), id > 0 else {
                        throw given.refusal("a node id is a whole number above 0")
                    }
                    plan.process.node.id = NodeID(id)
                }, isRequired: true,
                "This node's id, above 0."),
            Setting(
                "--cluster", .all, .text("name") { $0.process.node.cluster = $1.text }, isRequired: true,
                "The cluster's name, as in the certificates."),
            Setting(
                "--listen", .all, .address { $0.process.listen = $1 }, isRequired: true,
                "The address to listen on."),
            Setting(
                "--advertise", .all,
                .text("host:port") {
                    try MembersArgument.checkMemberAddress($1.text, $1.flag)
                    $0.advertise = $1.text
                }, default: "its entry in --members",
                "The address at which other nodes reach this one. A host needs it unless it has --members."),
            Setting(
                "--data", .all, .text("dir") { $0.process.directory = $1.text }, isRequired: true,
                "The node's data directory."),
            Setting(
                "--zone", .all,
                .text("name") {
                    let zone = try $1.zone($1.text)
                    ($0.process.node.zone, $0.host.zone) = (zone, zone)
                },
                "The data center, rack or cloud zone of this node, such as paris. A cluster without actors records the first one; confirm a later change with `raft member zone`."
            ),
            Setting(
                "--witness", .node, .on { $0.process.node.environment.isWitness = true },
                "Run as a witness: a voter that keeps no data and never leads. With members in two data centers and a witness in a third place, either data center can fail. Always start it so."
            ),
            Setting(
                "--rejoin", .node, .on { $0.process.rejoins = true },
                "After damage that the node cannot repair, set its data aside and return to the cluster in its former role. That needs a majority without this node."
            ),
            Setting(
                "--rejoin", .host, .on { $0.process.rejoins = true },
                "If the data directory is too damaged to open, set it aside and get all replicas again. That needs a majority of every group without this host."
            ),
            Setting(
                "--max-rejoins", .all, .integer(\.process.options.maximumRejoinCount, 1...10_000), needs: ["--rejoin"],
                "Stop instead of rejoining more often than this. A node counts the last day, and a host the old data that it still keeps."
            ),
            Setting(
                "--stop-on-eof", .all, .on { $0.stopsAtEndOfInput = true },
                "Stop when standard input is closed, so that the node ends with the program that started it."),
        ]
    }

    enum FirstStart: SettingSection {
        static let title = "First start"
        static let settings = [
            Setting(
                "--members", .node, members,
                "The initial members, the same list on each: 1=host:port,2=host:port,… On a later start, only if all members have new addresses: the new list."
            ),
            Setting(
                "--members", .host, members,
                "This host and others: 1=host:port,2=host:port,… With --bootstrap, the same list on each. A later start without it remembers the hosts; with it, those that were listed before and are missing count as retired."
            ),
            Setting(
                "--bootstrap", .node, .on { try $0.begin(.bootstrap) },
                "Create the cluster with --members, if the data directory is empty. The first election needs all of them."
            ),
            Setting(
                "--bootstrap", .host, .on { try $0.begin(.bootstrap) },
                "Create a new service with --members. Only for the first start of its first hosts."),
            Setting(
                "--join", .node, .on { try $0.begin(.join) },
                "Join an existing cluster. Only for the very first start of a member added later: it waits for `raft member add`, becomes a learner, and gets a vote with `raft member promote`."
            ),
            Setting(
                "--join", .host, .on { try $0.begin(.join) },
                "Start with an empty directory: after the loss of a disk, or with --members as an added host."),
            Setting(
                "--join-drill", .all, .on { $0.process.node.joinsDrill = true },
                "With an empty directory, join a drill, and no other cluster. Never set it in production."),
            Setting(
                "--only-listed-hosts", .host, .on { $0.process.acceptsUnlistedHosts = false },
                "Refuse hosts that --members does not name, even with a valid certificate. Every start then needs --members."
            ),
        ]
    }

    enum Certificates: SettingSection {
        static let title = "Certificates"
        static let settings = [
            Setting(
                "--cert", .all, .text("file") { $0.process.tls.certificate = $1.text }, isRequired: true,
                "The node's certificate, of role peer."),
            Setting(
                "--key", .all, .text("file") { $0.process.tls.key = $1.text }, isRequired: true,
                "The certificate's key, readable by the owner alone; if root owns it, its group may read it too."),
            Setting(
                "--ca", .all, .text("file") { $0.process.tls.ca = $1.text }, isRequired: true,
                "The authority that signs the cluster's certificates."),
            Setting(
                "--crl", .all, .file(\.process.tls.crl),
                default: "only the lists in --ca, and those that the cluster has",
                "The authorities' revocation lists, PEM or DER."),
            Setting(
                "--crl-policy", .all,
                .text("policy", range: "fail-closed, fail-open") { plan, given in
                    guard let policy = RevocationPolicy(rawValue: given.text) else {
                        throw given.refusal("write fail-closed or fail-open")
                    }
                    plan.process.tls.revocation = policy
                }, needs: ["--crl", "--peer-crl"], default: "fail-closed",
                "What to do with certificates whose authority has no current revocation list: fail-closed (refuse them) or fail-open (accept them)."
            ),
            Setting(
                "--tls-min", .all,
                .text("version", range: "1.2, 1.3") { plan, given in
                    guard ["1.2", "1.3"].contains(given.text) else { throw given.refusal("write 1.3 or 1.2") }
                    plan.process.tls.acceptsTLS12 = given.text == "1.2"
                }, default: "1.3",
                "The oldest TLS version accepted from clients and administrators: 1.3, or 1.2 with ECDHE and AEAD suites. Members always use 1.3."
            ),
            Setting(
                "--identities", .all,
                .text("file") { $0.process.tls.identities = IdentityFile($1.text, cluster: $0.process.node.cluster) },
                default: "only certificates with a raft:// URI are accepted, from any authority",
                "Rules that give a role and a name to SPIFFE ids, common names and DNS names, one in each line: cn=NAME authority=NAME role=client name=app. Also the roles that each authority may issue: authority-file=FILE issues=client."
            ),
        ]
    }

    enum Peers: SettingSection {
        static let title = "A separate listener for members"
        static let settings = [
            Setting(
                "--peer-listen", .all,
                .text("host:port") {
                    try MembersArgument.checkAddress($1.text, $1.flag)
                    $0.peers.listen = $1.text
                },
                "Accept members here instead of at --listen. The address of each member then has two parts, for clients and for members: a.example:7001+a.example:7002."
            ),
            Setting(
                "--peer-cert", .all, .file(\.peers.certificate), needs: ["--peer-listen"], default: "--cert",
                "The node's certificate among members."),
            Setting(
                "--peer-key", .all, .file(\.peers.key), needs: ["--peer-listen"],
                "The key of --peer-cert."),
            Setting(
                "--peer-ca", .all, .file(\.peers.ca), needs: ["--peer-listen"], default: "--ca",
                "The authorities of members."),
            Setting(
                "--peer-crl", .all, .file(\.peers.crl), needs: ["--peer-listen"], default: "--crl",
                "Their revocation lists."),
            Setting(
                "--peers-on-both", .all, .on { $0.peers.acceptsMembersOnBoth = true }, needs: ["--peer-listen"],
                "Accept members at --listen, too, while a running cluster moves to --peer-listen or back."),
        ]
    }

    enum Timers: SettingSection {
        static let title = "Timers"
        static let settings = [
            Setting(
                "--election-timeout", .node, electionTimeout,
                default: "the leader derives it from the round trips and pauses of the members",
                "Start an election after hearing no leader for this long, such as 1500ms; the node waits a random time between this and twice this. It wins over the timers that the cluster has recorded."
            ),
            Setting(
                "--election-timeout", .host, electionTimeout,
                default: "1200ms to 2s, or more if the round trips to the other hosts need it",
                "Start an election after hearing no leader for this long, or up to twice as long. Give every host the same."
            ),
            Setting(
                "--min-election-timeout", .node,
                .time(.milliseconds(20) ... .seconds(600)) { try $0.boundTimers(from: $1) }, default: "400ms",
                "The shortest election timeout that the leader may derive from round trips and pauses. Once the cluster has recorded timers, this node never waits less, whatever they are. Raise it if nodes often stall for longer."
            ),
            Setting(
                "--heartbeat", .node, .time(.upToADay) { $0.fixTimers(heartbeat: $1) },
                default: "derived, like the election timeout; 100ms if that is given",
                "The interval between a leader's heartbeats; less than half the election timeout. Giving it also fixes the election timeout, at 1s unless that is given."
            ),
            Setting(
                "--heartbeat", .host, .time(\.process.node.heartbeatInterval, .upToADay),
                "The interval between heartbeats. Give every host the same."),
            Setting(
                "--clock-drift", .all, .integer(\.process.node.maximumClockDrift, 0...500_000, unit: " millionths"),
                "The assumed maximum clock drift, in parts per million. The expiry of leases relies on it, and so do lease reads and reads of a bounded age."
            ),
        ]
    }

    enum Leading: SettingSection {
        static let title = "Leaders and placement"
        static let settings = [
            Setting(
                "--hold-cluster-version", .all, .on { $0.process.node.raisesClusterVersion = false },
                "Keep the versions of the cluster and of the program while this node leads, so that an upgrade can be taken back. `raft cluster version` and `raft program version` raise them."
            ),
            Setting(
                "--promote-learners", .node, .on { $0.process.node.promotesLearners = true },
                "While this node leads, promote newly added learners automatically once they have caught up and are steady, unless `raft member add` says otherwise."
            ),
            Setting(
                "--steady-after", .node, .time(\.process.node.steadyInterval),
                "How long a member must answer and keep up before it counts as steady."),
            Setting(
                "--preference-interval", .node, .time(\.process.node.preferenceInterval),
                "The minimum time between two automatic transfers of leadership to a preferred or nearer member."),
            Setting(
                "--follow-writes", .node,
                .time(Configuration.followingPeriods) { $0.process.node.followsWritesAfter = $1 },
                default: "off",
                "While this node leads, transfer leadership to another zone once two thirds of the writes have come from there for this long. Give it to every member. A preferred zone or member has precedence."
            ),
            Setting(
                "--leader-zones", .host,
                .text("list") { plan, given in
                    let zones = given.text.split(separator: ",", omittingEmptySubsequences: false)
                    plan.host.leaderZones = Set(try zones.map { try given.zone(String($0.trimmed)) })
                }, default: "all",
                "The zones whose hosts should lead, with commas."),
            Setting(
                "--no-group-moves", .host, .on { $0.host.movesActorGroups = false },
                "Move replicas only by `raft group`. Give it to every host."),
            Setting(
                "--replace-hosts-after", .host,
                .text("time", range: "1s or more, never") { plan, given in
                    guard given.text != "never" else {
                        plan.host.replacesHostsAfter = nil
                        return
                    }
                    try Setting.Value.time(.from(.seconds(1))) { $0.host.replacesHostsAfter = $1 }.set(&plan, given)
                    guard !plan.host.movesActorGroups else { return }
                    throw Failure(.usage, "\(given.flag) has no effect while groups do not move; leave it out")
                }, default: "10m",
                "How long a host may be silent before others take its replicas, or never."),
            Setting(
                "--no-compression", .all, .on { $0.process.node.compressesForDistantMembers = false },
                "Never compress what is sent to distant members. Compressed sizes could tell somebody who can write to the cluster and watch the network a little about the values of others."
            ),
        ]
    }

    enum Storage: SettingSection {
        static let title = "Backups and storage"
        static let settings = [
            Setting(
                "--backup", .all, .text("dir") { $0.backup.directory = $1.text }, default: "no regular backups",
                "Make regular backups in this folder. Of the members with this option, one at a time makes the next backup of the cluster."
            ),
            Setting(
                "--every", .all, .time(\.backup.interval, .seconds(1) ... .seconds(366 * 86_400)), needs: ["--backup"],
                "The time between two regular backups of the cluster, such as 30m."),
            Setting(
                "--keep", .all, .integer(\.backup.maximumCount, 1...100_000), needs: ["--backup"],
                "How many regular backups to keep in the folder."),
            Setting(
                "--backup-encrypt", .all, .command(\.backup.encrypt), needs: ["--backup"],
                "Pipe each backup through this command, such as 'age -R backup.pub'. If it fails, no backup is made. No command runs in a shell."
            ),
            Setting(
                "--backup-upload", .all, .command(\.backup.upload), needs: ["--backup"],
                "Copy each encrypted backup to another site, such as 'rclone copyto {file} offsite:backups/{name}'."),
            Setting(
                "--backup-fetch", .all, .command(\.backup.fetch), needs: ["--backup"],
                "Print an uploaded backup, such as 'rclone cat offsite:backups/{name}'. A backup counts only if the bytes match."
            ),
            Setting(
                "--snapshot-rate", .all,
                .integer((64 << 10)...(1 << 40), unit: " bytes a second") {
                    ($0.process.node.maximumSnapshotBytesPerSecond, $0.host.maximumSnapshotBytesPerSecond) = ($1, $1)
                }, default: "no limit",
                "The maximum rate of snapshots, in bytes per second: to each member for a node, in all for a host."),
            Setting(
                "--max-snapshot-bytes", .all,
                .integer(\.process.node.maximumSnapshotBytes, 1...Int.max, unit: " bytes"),
                "The largest snapshot accepted from a leader, in bytes."),
            Setting(
                "--scrub-interval", .all, .time(\.process.node.scrubInterval, .from(.milliseconds(100))),
                "The time in which log and snapshots are reread once, to replace damaged files."),
            Setting(
                "--history-revisions", .server,
                .integer(1...(1 << 40)) { $0.process.keyValue.history.maximumRevisions = UInt64($1) },
                default: "\(HistoryLimits().maximumRevisions)",
                "Keep the changes of about this many revisions for watches. Without any --history option, more is kept while a client of etcd compacts the history itself."
            ),
            Setting(
                "--history-bytes", .server, .integer(\.process.keyValue.history.maximumBytes, (1 << 20)...(1 << 40)),
                "Keep about this many bytes of changes for watches."),
            Setting(
                "--history-age", .server, .time { $0.process.keyValue.history.maximumAge = $1 },
                default: "no limit by age",
                "Keep changes for at most this long, such as 12h or 7d."),
            Setting(
                "--quota", .server, .size(minimumMiB: 1) { $0.process.keyValue.quota = $1 },
                default: "an eighth of the disk",
                "Refuse puts and new leases once the keys and values have this size, such as 8GiB. The lowest of all voters applies."
            ),
        ]
    }

    enum Limits: SettingSection {
        static let title = "Limits"
        static let settings = [
            Setting(
                "--max-value-bytes", .server,
                .integer(\.process.keyValue.maximumValueBytes, 1...KeyValueSettings.largestValueBytes),
                "The largest value accepted from clients, in bytes."),
            Setting(
                "--max-txn-operations", .server, .integer(\.process.keyValue.maximumTransactionCount, 1...4096),
                "The maximum number of comparisons in a transaction, and of operations in each of its lists."),
            Setting(
                "--max-watches", .server, .integer(\.process.keyValue.maximumWatchCount, 1...1_000_000),
                "The maximum number of concurrent watches."),
            Setting(
                "--max-effects", .host, .integer(\.process.maximumEffectCount, 1...65_536),
                "How many effects of one kind may run at once in a group."),
            Setting(
                "--effect-timeout", .host, .time(\.process.effectTimeout, .upToADay),
                "Cancel and repeat an effect after this time."),
            Setting(
                "--drill-effects", .host, .on { $0.process.node.performsEffectsInDrill = true },
                "Run effects in a drill, too. Without this they wait there."),
            Setting(
                "--max-connections", .all, .integer(\.maximumConnections, 16...65_536),
                "The maximum number of connections; a part of them is reserved for members."),
            Setting(
                "--max-connections-per-address", .all,
                .integer(\.process.options.limits.maximumConnectionsPerAddress, 1...65_536),
                "The maximum number of client connections from one address."),
            Setting(
                "--max-failed-handshakes", .all,
                .integer(\.process.options.limits.maximumFailedHandshakesPerAddress, 1...65_536),
                "Refuse an address while this many of its TLS handshakes fail per second."),
            // Members use the same limit, and forward the calls of many clients on one connection.
            Setting(
                "--max-calls-per-connection", .all,
                .integer(\.process.options.limits.maximumCallsInFlight, 128...65_536),
                "The maximum number of open calls and streams on one connection."),
            Setting(
                "--max-calls-per-identity", .all,
                .integer(\.process.options.limits.maximumCallsInFlightPerCaller, 1...(1 << 24)),
                "The maximum number of open calls and streams of all clients with the same identity."),
            Setting(
                "--max-memory", .all, .size(minimumMiB: 16) { $0.process.limits.maximumMemoryBytes = $1 },
                default: "512MiB, or a quarter of the container's limit if that is less",
                "The memory for clients' requests and answers, such as 256MiB or 2GiB. Above it, large requests and reads wait."
            ),
            Setting(
                "--memory-limit", .host, .size(minimumMiB: 16) { $0.host.memoryLimitBytes = $1 },
                default: "that of the container or the machine",
                "The memory of the whole process. Near it, messages that would create actors or keys are refused."),
            Setting(
                "--stall-timeout", .all, .time(\.process.options.limits.stallTimeout, .upToADay),
                "How long a client that holds much memory may read nothing before its calls are ended."),
            // Above two intervals between pings, so that the answer to one has time to arrive.
            Setting(
                "--pause-timeout", .all,
                .time(
                    \.process.options.limits.pauseTimeout,
                    (TransportLimits().keepaliveInterval * 2 + .milliseconds(1)) ... .seconds(86_400)),
                "How long any client may neither read nor answer before its connection is closed."),
        ]
    }

    enum Monitoring: SettingSection {
        static let title = "Monitoring"
        static let settings = [
            Setting(
                "--log-level", .all,
                .choice("level", of: Logger.Level.self) { plan, level in
                    plan.log.level = level
                    plan.process.logsAuditAtEveryLevel = true
                }, default: "info",
                "The lowest level that is logged, such as debug or warning. Audit records are always logged."),
            Setting(
                "--log-format", .all, .choice("format", of: LogSettings.Format.self) { $0.log.format = $1 },
                default: "text", "Write each line of the log as text, or as json."),
            Setting(
                "--metrics", .all, .address { $0.process.metrics = $1 }, default: "no metrics",
                "Serve metrics at https://HOST:PORT/metrics, for certificates of role metrics, observer or admin."),
            Setting(
                "--trace", .server, .file(\.process.keyValue.traces),
                default: "spans are only kept in memory, for `raft put --trace`",
                "Write the spans of traced calls to this file, as JSON lines of OpenTelemetry, and trace one call a second in any case."
            ),
            Setting(
                "--audit", .all, .file(\.process.options.audit), default: "in the log",
                "Record administrative actions and refusals in this file, as JSON lines."),
            Setting(
                "--health", .all, .file(\.process.options.health), default: "no answers",
                "Answer `raft health` on this machine at this Unix socket, which needs no certificate."),
        ]
    }
}

extension Setting.Given {
    fileprivate func zone(_ name: String) throws(Failure) -> String {
        do { return try ZoneArgument.parse(name) } catch { throw Failure(.usage, "\(flag): \(error)") }
    }
}
