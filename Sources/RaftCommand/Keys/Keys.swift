internal import ArgumentParser
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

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

struct KeyExport: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Write keys to standard output, one per line.",
        discussion: """
            Keys are written in byte order. They are read in parts, and each part is linearizable by itself, so the export \
            may mix older and newer keys if they change meanwhile. For a consistent backup use `raft snapshot save`.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "Export only keys that begin with this prefix.") var prefix: String?
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let range = KeyRange(prefix: prefix.map { ByteText.bytes(ofArgument: $0) } ?? [])
        let exported: Int? = try await options.withClient(.client) { client, _ in
            var from = range.from
            var count = 0
            while true {
                let page = try await client.range(from: from, upTo: range.upTo)
                guard try Console.outPart(page.entries.map(KeyLines.text).joined()) else { return nil }
                count += page.entries.count
                guard page.hasMore, let last = page.entries.last else { return count }
                from = last.key + [0]
            }
        }
        if let exported { Console.error("exported \(exported) keys", prefix: "") }
    }
}
