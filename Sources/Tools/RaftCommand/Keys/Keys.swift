internal import ArgumentParser

struct Keys: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kv",
        abstract: "Export keys as lines of text, and import them, also from etcd.",
        discussion: """
            Each line is {"key":"BASE64","value":"BASE64"}, the format of etcd:

              etcdctl get "" --prefix -w json | jq -c '.kvs[]' | raft kv import -
              raft kv export | raft kv import - --context other/context.json

            To copy a running etcd with its leases and changes, use `raft kv import --etcd`.
            """,
        subcommands: [KeyExport.self, KeyImport.self])
}
