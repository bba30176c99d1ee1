/// Answers the flags of etcd and etcdctl with ours.
///
/// They are not accepted, because few mean quite the same: `--initial-cluster-state new` may stay in a unit file, and
/// `--bootstrap` must not.
enum EtcdFlags {
    typealias Row = (names: [String], advice: String)

    static let server: [Row] = [
        (["name"], "use `--id`, a number above 0"),
        (["data-dir"], "use `--data`, with a new directory; `raft kv import` copies etcd's keys"),
        (["wal-dir"], "the log is always in `--data`"),
        (["config-file"], "each option has a variable for an environment file, such as `RAFT_DATA`"),
        (["listen-client-urls", "listen-client-http-urls"], "use `--listen HOST:PORT`"),
        (["listen-peer-urls"], "members use `--listen` too, unless you give `--peer-listen`"),
        (["advertise-client-urls", "initial-advertise-peer-urls"], "use `--advertise HOST:PORT`"),
        (["initial-cluster", "discovery", "discovery-srv"], "use `--members 1=HOST:PORT,2=HOST:PORT,…`"),
        (["initial-cluster-state"], "use `--bootstrap` for new and `--join` for existing, only at the first start"),
        (["initial-cluster-token"], "use `--cluster`"),
        (["force-new-cluster"], "stop the node, and run `raft recover`"),
        (["cert-file"], "use `--cert`"),
        (["key-file"], "use `--key`"),
        (["trusted-ca-file"], "use `--ca`"),
        (
            ["peer-cert-file", "peer-key-file", "peer-trusted-ca-file"],
            "with `--peer-listen`, use `--peer-cert`, `--peer-key` and `--peer-ca`"
        ),
        (["client-crl-file", "peer-crl-file"], "use `--crl` or `--peer-crl`"),
        (["client-cert-auth", "peer-client-cert-auth"], "omit it: certificates are always required"),
        (
            ["peer-cert-allowed-cn", "peer-cert-allowed-hostname", "client-cert-allowed-hostname"],
            "write rules for `--identities`"
        ),
        (["auto-tls", "peer-auto-tls"], "make certificates with `raft cert`, or try `raft dev`"),
        (["tls-min-version", "cipher-suites"], "use `--tls-min 1.2` for old clients; the suites are fixed"),
        (
            ["auth-token", "auth-token-ttl", "bcrypt-cost"],
            "omit it: users have certificates, not passwords; see `raft auth`"
        ),
        (["heartbeat-interval"], "omit it to derive the timers, or give a unit: `--heartbeat 100ms`"),
        (["quota-backend-bytes"], "use `--quota`, which does not count the history"),
        (["auto-compaction-mode", "auto-compaction-retention"], "use `--history-age` or `--history-revisions`"),
        (
            ["snapshot-count", "max-snapshots", "max-wals", "snapshot-catchup-entries"],
            "omit it: snapshots follow the sizes of log and state"
        ),
        (["max-request-bytes"], "use `--max-value-bytes`"),
        (["max-txn-ops"], "use `--max-txn-operations`"),
        (["max-concurrent-streams"], "use `--max-calls-per-connection`"),
        (
            ["grpc-keepalive-interval", "grpc-keepalive-timeout", "grpc-keepalive-min-time"],
            "`--pause-timeout` closes the connections of silent clients"
        ),
        (["listen-metrics-urls"], "use `--metrics HOST:PORT`, and `--health` for probes"),
        (["enable-distributed-tracing"], "use `--trace FILE`"),
        (["logger", "log-outputs"], "omit it: the log goes to standard error"),
        (["pre-vote", "strict-reconfig-check"], "omit it: this is always on"),
        (
            ["initial-corrupt-check", "corrupt-check-time", "compact-hash-check-enabled"],
            "omit it: states are always compared; see also `--scrub-interval`"
        ),
        (["watch-progress-notify-interval"], "omit it: the interval is five seconds"),
        (
            [
                "backend-batch-interval", "backend-batch-limit", "feature-gates", "enable-pprof", "enable-v2", "proxy",
                "cors",
            ], "omit it: there is no such setting"
        ),
    ]

    static let client: [Row] = [
        (["endpoints", "cacert", "cert", "key"], "addresses and certificates are in the file of `--context`"),
        (["user", "password"], "the user is the name in the certificate of `--context`"),
        (["write-out"], "use `--output json`"),
        (["command-timeout", "dial-timeout"], "use `--timeout`"),
        (["rev"], "`raft get` and `raft range` have `--revision`"),
        (["consistency"], "reads are linearizable, or serializable with `--local`"),
        (["prev-kv"], "use `--previous`"),
    ]

    /// Returns the lines to add to an error of usage.
    ///
    /// - Parameter arguments: without the program's name.
    static func hints(for arguments: [String], error: String, environment: (String) -> String?) -> [String] {
        // Other commands have some of etcdctl's names, so only a refused one gets an answer.
        let refused = hints(client) { error.contains("Unknown option '--\($0)'") ? "etcdctl's --\($0)" : nil }
        // etcd has no subcommand.
        guard let first = arguments.first, first == "serve" || first.hasPrefix("-") else { return refused }
        let given = Set(arguments.filter { $0.hasPrefix("-") }.map { $0.drop { $0 == "-" }.prefix { $0 != "=" } })
        let found = hints(server) { name in
            if let flag = [name, "experimental-" + name].first(where: { given.contains($0[...]) }) {
                return "etcd's --\(flag)"
            }
            let variable = "ETCD_" + name.uppercased().split(separator: "-").joined(separator: "_")
            return first == "serve" && environment(variable) != nil ? "etcd's \(variable) is ignored" : nil
        }
        guard first != "serve" else { return found }
        return found.isEmpty ? refused : ["A node is started with `raft serve`."] + found
    }

    /// Hints replace the parser's guess, which offers `--data` for `--name`.
    static func adding(_ hints: [String], to error: String) -> String {
        hints.isEmpty
            ? error : ([error.replacing(/\. Did you mean '[^']*'\?/, with: "")] + hints).joined(separator: "\n")
    }

    private static func hints(_ rows: [Row], _ subject: (String) -> String?) -> [String] {
        rows.flatMap { row in row.names.compactMap(subject).map { "\($0): \(row.advice)" } }
    }
}
