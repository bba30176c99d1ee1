internal import ArgumentParser
internal import RaftCommandLine

/// The flags of a program's `serve` command. ``HostPlan`` reads them.
struct HostFlags: ParsableArguments {
    @OptionGroup(title: "Host options") var host: Host
    @OptionGroup(title: "Certificates") var tls: CertificateFlags
    @OptionGroup(title: "A separate listener for members") var peers: PeerFlags
    @OptionGroup(title: "Placement") var placement: Placement
    @OptionGroup(title: "Groups (give every host the same)") var groups: Groups
    @OptionGroup(title: "Backups") var backups: BackupFlags
    @OptionGroup(title: "Limits") var connections: ConnectionFlags
    @OptionGroup(title: "Monitoring") var monitoring: Monitoring
    @Flag(help: "Stop when standard input is closed, so that the host ends with the program that started it.")
    var stopOnEOF = false

    struct Host: ParsableArguments {
        @Option(help: ArgumentHelp("This host's id, above 0.  [RAFT_ID]", valueName: "n"))
        var id: String?
        @Option(help: ArgumentHelp("The cluster's name, as in the certificates.  [RAFT_CLUSTER]", valueName: "name"))
        var cluster: String?
        @Option(help: ArgumentHelp("The address to listen on.  [RAFT_LISTEN]", valueName: "host:port"))
        var listen: String?
        @Option(help: ArgumentHelp("The host's data directory.  [RAFT_DATA]", valueName: "dir"))
        var data: String?
        @Option(
            help: ArgumentHelp(
                "This host and others, at every start: 1=host:port,2=host:port,… With --bootstrap, the same list on each.  [RAFT_MEMBERS]",
                valueName: "list"))
        var members: String?
        @Flag(help: "Create a new service. Only for the first start of its first hosts.  [RAFT_BOOTSTRAP=1]")
        var bootstrap = false
        @Flag(help: "Start with an empty directory, as an added host or after the loss of a disk.  [RAFT_JOIN=1]")
        var join = false
        @Flag(
            help:
                "Refuse hosts that --members does not name, even with a valid certificate.  [RAFT_ONLY_LISTED_HOSTS=1]")
        var onlyListedHosts = false
    }

    struct Placement: ParsableArguments {
        @Option(help: ArgumentHelp("The data center, rack or cloud zone of this host.  [RAFT_ZONE]", valueName: "name"))
        var zone: String?
        @Option(
            help: ArgumentHelp(
                "The zones whose hosts should lead, with commas. Default: all.  [RAFT_LEADER_ZONES]", valueName: "list")
        )
        var leaderZones: String?
        @Option(
            help: ArgumentHelp(
                "How long a host may be silent before others take its replicas, or never. Default: 10m.  [RAFT_REPLACE_HOSTS_AFTER]",
                valueName: "time"))
        var replaceHostsAfter: String?
        @Flag(help: "Move replicas only by `raft group`. Give it to every host.  [RAFT_NO_GROUP_MOVES=1]")
        var noGroupMoves = false
    }

    struct Groups: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "Start an election after hearing no leader for this long, or up to twice as long. Default: 1200ms to 2s.  [RAFT_ELECTION_TIMEOUT]",
                valueName: "time"))
        var electionTimeout: String?
        @Option(
            help: ArgumentHelp("The interval between heartbeats. Default: 200ms.  [RAFT_HEARTBEAT]", valueName: "time"))
        var heartbeat: String?
        @Option(
            help: ArgumentHelp(
                "The assumed maximum clock drift, in parts per million. Default: 1000.  [RAFT_CLOCK_DRIFT]",
                valueName: "n"))
        var clockDrift: String?
        @Flag(
            help:
                "Keep the versions of the groups, so that an upgrade can be taken back.  [RAFT_HOLD_CLUSTER_VERSION=1]")
        var holdClusterVersion = false
        @Flag(help: "Never compress what is sent to distant hosts.  [RAFT_NO_COMPRESSION=1]")
        var noCompression = false
        @Option(
            help: ArgumentHelp(
                "The maximum rate at which this host sends snapshots, in bytes per second. Default: no limit.  [RAFT_SNAPSHOT_RATE]",
                valueName: "n"))
        var snapshotRate: String?
        @Option(
            help: ArgumentHelp(
                "The largest snapshot accepted from a leader. Default: 1099511627776.  [RAFT_MAX_SNAPSHOT_BYTES]",
                valueName: "n"))
        var maxSnapshotBytes: String?
        @Option(
            help: ArgumentHelp(
                "The time in which log and snapshots are reread once. Default: 24h.  [RAFT_SCRUB_INTERVAL]",
                valueName: "time"))
        var scrubInterval: String?
        @Option(
            help: ArgumentHelp(
                "How many effects of each group may run at once. Default: 16.  [RAFT_MAX_EFFECTS]", valueName: "n"))
        var maxEffects: String?
        @Option(
            help: ArgumentHelp(
                "Cancel and repeat an effect after this time. Default: 60s.  [RAFT_EFFECT_TIMEOUT]", valueName: "time"))
        var effectTimeout: String?
    }

    struct Monitoring: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "Serve metrics at https://HOST:PORT/metrics, for certificates of role metrics or admin.  [RAFT_METRICS]",
                valueName: "host:port"))
        var metrics: String?
        @Option(
            help: ArgumentHelp(
                "Record administrative actions and refusals in this file. Default: in the host's log.  [RAFT_AUDIT]",
                valueName: "file"))
        var audit: String?
        @Option(help: ArgumentHelp("Answer `raft health` at this Unix socket.  [RAFT_HEALTH]", valueName: "file"))
        var health: String?
    }
}
