internal import ArgumentParser
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct RangeCommand: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        commandName: "range",
        abstract: "Print keys and their values, in byte order.",
        discussion: """
            Prints all keys, those with a prefix, or those between two bounds. Unprintable bytes are shown as \\xNN; with \
            -o json, bytes that are not UTF-8 are base64. All keys are of one revision.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "Print only keys that begin with this prefix.") var prefix: String?
    @Option(help: ArgumentHelp("The lower bound, included.", valueName: "key")) var from: String?
    @Option(help: ArgumentHelp("The upper bound, not included.", valueName: "key")) var to: String?
    @Option(help: ArgumentHelp("The maximum number of keys to print.", valueName: "count")) var limit: Int?
    @Flag(help: "Print the keys without their values.") var keysOnly = false
    @Flag(help: "Print only the number of keys.") var count = false
    @OptionGroup var past: PastOption
    @OptionGroup var read: ReadOptions
    @OptionGroup var options: ClientOptions

    func validate() throws {
        if prefix != nil, from != nil || to != nil {
            throw ValidationError("a prefix and --from or --to exclude each other; give one of them")
        }
        if let limit, limit < 1 { throw ValidationError("--limit \(limit): at least 1") }
        if count, limit != nil || keysOnly {
            throw ValidationError("--count prints no keys; leave out --limit and --keys-only")
        }
    }

    /// The range of keys, from `from` up to but not including `upTo`. Nil means no upper bound.
    var bounds: (from: [UInt8], upTo: [UInt8]?) {
        if let prefix {
            let bytes = ByteText.bytes(ofArgument: prefix)
            return (bytes, KeyRange(prefix: bytes).upTo)
        }
        return (from.map { ByteText.bytes(ofArgument: $0) } ?? [], to.map { ByteText.bytes(ofArgument: $0) })
    }

    func run() async throws {
        if count { return try await printCount() }
        let (from, upTo) = bounds
        let query = KeyQuery(
            KeyRange(from: from, upTo: upTo), revision: past.revision, limit: limit.map { UInt32(clamping: $0) },
            includesValues: !keysOnly)
        let page = try await options.withClient(.client) { client, _ in
            try await client.allPages(of: query, read.consistency)
        }
        switch options.output {
        case .table: try Console.out(Self.table(page.entries, keysOnly: keysOnly).text(color: Console.usesColor))
        case .json: try Console.out(Self.json(page.entries, page.hasMore).text + "\n")
        }
        if page.hasMore, options.output == .table { Console.error("there are more keys; raise --limit") }
    }

    private func printCount() async throws {
        let (from, upTo) = bounds
        let query = KeyQuery(
            KeyRange(from: from, upTo: upTo), revision: past.revision, limit: 0, includesCount: true)
        let result = try await options.withClient(.client) { client, _ in
            try await client.query(query, read.consistency)
        }
        switch options.output {
        case .table: try Console.out("\(result.count ?? 0)\n")
        case .json: try Console.out(JSON.object([.init("count", .number(result.count))]).text + "\n")
        }
    }

    static func table(_ entries: [KeyValue], keysOnly: Bool = false) -> Table {
        var table = Table(["KEY", "REVISION"] + (keysOnly ? [] : ["VALUE"]))
        for entry in entries {
            table.add(
                [.init(ByteText.shown(entry.key)), .init("\(entry.revision)")]
                    + (keysOnly ? [] : [.init(ByteText.shown(entry.value))]))
        }
        return table
    }

    static func json(_ entries: [KeyValue], _ hasMore: Bool) -> JSON {
        .object([
            .init("entries", .array(entries.map(JSON.entry))), .init("more", .bool(hasMore)),
        ])
    }
}
