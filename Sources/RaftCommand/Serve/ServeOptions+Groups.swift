internal import ArgumentParser

// The options of `raft serve`, in the groups of its help.

extension ServeOptions {
    struct Node: ParsableArguments {
        @Option(help: ArgumentHelp("This node's id, above 0.  [RAFT_ID]", valueName: "n")) var id: String?
        @Option(help: ArgumentHelp("The cluster's name, as in the certificates.  [RAFT_CLUSTER]", valueName: "name"))
        var cluster: String?
        @Option(help: ArgumentHelp("The address to listen on.  [RAFT_LISTEN]", valueName: "host:port")) var listen:
            String?
        @Option(
            help: ArgumentHelp(
                "The address at which other nodes reach this one. Default: its entry in --members, else --listen.  [RAFT_ADVERTISE]",
                valueName: "host:port"))
        var advertise: String?
        @Option(help: ArgumentHelp("The node's data directory.  [RAFT_DATA]", valueName: "dir")) var data: String?
        @Option(
            help: ArgumentHelp(
                "The data center, rack or cloud zone of this node, such as paris. Members and clients use it to keep traffic near. The cluster records the first one; later, change it with `raft member zone`.  [RAFT_ZONE]",
                valueName: "name"))
        var zone: String?
        @Flag(
            help: """
                Run as a witness: a voter that keeps no data and never leads. With members in two data centers and a witness in \
                a third place, either data center can fail. Always start it so.  [RAFT_WITNESS=1]
                """)
        var witness = false
        @Flag(
            help: """
                After damage that the node cannot repair, set its data aside and return to the cluster in its former role. \
                That needs a majority without this node.  [RAFT_REJOIN=1]
                """)
        var rejoin = false
        @Option(
            help: ArgumentHelp(
                "Stop instead of rejoining more often than this within a day. Default: 3.  [RAFT_MAX_REJOINS]",
                valueName: "n"))
        var maxRejoins: String?
    }

    struct FirstStart: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "The initial members, the same list on each: 1=host:port,2=host:port,… On a later start, only if all members have new addresses: the new list.  [RAFT_MEMBERS]",
                valueName: "list"))
        var members: String?
        @Flag(
            help: """
                Create the cluster with --members. Only for the very first start of an initial member. Never leave \
                RAFT_BOOTSTRAP in a unit file: a member that lost its disk would start as a new one, and acknowledged writes \
                could be lost.  [RAFT_BOOTSTRAP=1]
                """)
        var bootstrap = false
        @Flag(
            help: """
                Join an existing cluster. Only for the very first start of a member added later: it waits for \
                `raft member add`, becomes a learner, and gets a vote with `raft member promote`.  [RAFT_JOIN=1]
                """)
        var join = false
    }

    struct Timers: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "Start an election after hearing no leader for this long, such as 1500ms; the node waits a random time between this and twice this. It wins over the timers that the cluster has recorded. Default: the leader derives it from the round trips and pauses of the members.  [RAFT_ELECTION_TIMEOUT]",
                valueName: "time"))
        var electionTimeout: String?
        @Option(
            help: ArgumentHelp(
                "The interval between a leader's heartbeats; less than half the election timeout. Giving it also fixes the election timeout, at 1s unless that is given. Default: derived, like the election timeout; 100ms if that is given.  [RAFT_HEARTBEAT]",
                valueName: "time"))
        var heartbeat: String?
        @Option(
            help: ArgumentHelp(
                "The shortest election timeout that the leader may derive from round trips and pauses. Once the cluster has recorded timers, this node never waits less, whatever they are. Raise it if nodes often stall for longer. Default: 400ms.  [RAFT_MIN_ELECTION_TIMEOUT]",
                valueName: "time"))
        var minElectionTimeout: String?
        @Option(
            help: ArgumentHelp(
                "The assumed maximum clock drift, in parts per million. The expiry of leases relies on it, and so do reads with --lease and --no-older-than. Default: 1000.  [RAFT_CLOCK_DRIFT]",
                valueName: "n"))
        var clockDrift: String?
    }

    struct Leading: ParsableArguments {
        @Flag(
            help: """
                Keep the version of the cluster while this node leads, so that an upgrade can be taken back. `raft cluster \
                version` shows and raises it.  [RAFT_HOLD_CLUSTER_VERSION=1]
                """)
        var holdClusterVersion = false
        @Flag(
            help: """
                While this node leads, promote newly added learners automatically once they have caught up and are steady, \
                unless `raft member add` says otherwise.  [RAFT_PROMOTE_LEARNERS=1]
                """)
        var promoteLearners = false
        @Option(
            help: ArgumentHelp(
                "How long a member must answer and keep up before it counts as steady. Default: 5s.  [RAFT_STEADY_AFTER]",
                valueName: "time"))
        var steadyAfter: String?
        @Option(
            help: ArgumentHelp(
                "The minimum time between two automatic transfers of leadership to a preferred member. Default: 5s.  [RAFT_PREFERENCE_INTERVAL]",
                valueName: "time"))
        var preferenceInterval: String?
        @Option(
            help: ArgumentHelp(
                "While this node leads, transfer leadership to another zone once two thirds of the writes have come from there for this long: 10s to 1d. Give it to every member. A preferred zone or member has precedence. Off by default.  [RAFT_FOLLOW_WRITES]",
                valueName: "time"))
        var followWrites: String?
        @Flag(
            help: """
                Never compress what is sent to distant members. Compressed sizes could tell somebody who can write to the cluster \
                and watch the network a little about the values of others.  [RAFT_NO_COMPRESSION=1]
                """)
        var noCompression = false
    }

    struct Storage: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "The maximum rate at which to send a snapshot to one member, in bytes per second. Default: no limit.  [RAFT_SNAPSHOT_RATE]",
                valueName: "n"))
        var snapshotRate: String?
        @Option(
            help: ArgumentHelp(
                "The largest snapshot accepted from a leader, in bytes. Default: 1099511627776.  [RAFT_MAX_SNAPSHOT_BYTES]",
                valueName: "n"))
        var maxSnapshotBytes: String?
        @Option(
            help: ArgumentHelp(
                "The time in which log and snapshots are reread once, to replace damaged files. Default: 24h.  [RAFT_SCRUB_INTERVAL]",
                valueName: "time"))
        var scrubInterval: String?
        @Option(
            help: ArgumentHelp(
                "Keep the changes of about this many revisions for watches. Default: 100000. Without any --history option, more is kept while a client of etcd compacts the history itself.  [RAFT_HISTORY_REVISIONS]",
                valueName: "n"))
        var historyRevisions: String?
        @Option(
            help: ArgumentHelp(
                "Keep about this many bytes of changes for watches. Default: 268435456.  [RAFT_HISTORY_BYTES]",
                valueName: "n"))
        var historyBytes: String?
        @Option(
            help: ArgumentHelp(
                "Keep changes for at most this long, such as 12h or 7d. Default: no limit by age.  [RAFT_HISTORY_AGE]",
                valueName: "time"))
        var historyAge: String?
        @Option(
            help: ArgumentHelp(
                "Refuse puts and new leases once the keys and values have this size, such as 8GiB. The lowest of all voters applies. Default: an eighth of the disk.  [RAFT_QUOTA]",
                valueName: "size"))
        var quota: String?
    }

    struct Limits: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "The largest value accepted from clients, in bytes. Default: 1572864.  [RAFT_MAX_VALUE_BYTES]",
                valueName: "n"))
        var maxValueBytes: String?
        @Option(
            help: ArgumentHelp(
                "The maximum number of comparisons in a transaction, and of operations in each of its lists. Default: 128.  [RAFT_MAX_TXN_OPERATIONS]",
                valueName: "n"))
        var maxTxnOperations: String?
        @Option(
            help: ArgumentHelp(
                "The maximum number of concurrent watches. Default: 20000.  [RAFT_MAX_WATCHES]", valueName: "n"))
        var maxWatches: String?
    }

    struct Monitoring: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "Serve metrics at https://HOST:PORT/metrics, for certificates of role metrics or admin. Default: no metrics.  [RAFT_METRICS]",
                valueName: "host:port"))
        var metrics: String?
        @Option(
            help: ArgumentHelp(
                "Write the spans of traced calls to this file, as JSON lines of OpenTelemetry, and trace one call a second in any case. Default: spans are only kept in memory, for `raft put --trace`.  [RAFT_TRACE]",
                valueName: "file"))
        var trace: String?
        @Option(
            help: ArgumentHelp(
                "Record administrative actions and refusals in this file, as JSON lines. Default: in the node's log.  [RAFT_AUDIT]",
                valueName: "file"))
        var audit: String?
        @Option(
            help: ArgumentHelp(
                "Answer `raft health` on this machine at this Unix socket, which needs no certificate. Default: no answers.  [RAFT_HEALTH]",
                valueName: "file"))
        var health: String?
    }
}
