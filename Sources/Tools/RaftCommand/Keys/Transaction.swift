internal import ArgumentParser
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct Transaction: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        commandName: "txn",
        abstract: "Run a transaction: several operations, depending on comparisons of keys.",
        discussion: """
            Each argument is one clause; - reads clauses from standard input, one per line. If every "if" holds, all "then" \
            operations are executed, otherwise all "else" operations. The whole transaction is atomic.

              if value|revision|created|version|lease KEYS =|!=|<|> X    if absent|present KEYS
              then|else put KEY VALUE [--previous] [--lease ID|--keep-lease]
              then|else touch KEY [--previous] [--lease ID|--keep-lease]
              then|else delete KEYS [--previous]
              then|else get KEYS [--limit N]

            KEYS is KEY [--prefix|--to KEY|--onward]. An "if" must hold for each existing key in it. "touch" sets a key again \
            with its current value. Comparisons of leases and of several keys, --keep-lease and "touch" need a cluster in \
            which every member knows them.

              raft txn 'if absent lock' 'then put lock me' 'else get lock'

            Put a word that contains spaces in double quotes. The escapes \\n, \\t, \\", \\\\ and \\xNN are supported. Two \
            operations of one list may not change the same key. The exit code is 3 if an "if" did not hold; the "else" \
            operations were executed then.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The clauses.") var clauses: [String] = []
    @OptionGroup var write: WriteOptions
    @OptionGroup var options: ClientOptions

    func validate() throws {
        if clauses.isEmpty { throw ValidationError("no clauses; write at least one, or - for standard input") }
    }

    func run() async throws {
        var lines: [[UInt8]] = []
        for clause in clauses {
            if clause == "-" {
                lines += TransactionText.lines(SavedText.utf8(try Console.readAll()))
            } else {
                lines.append(ByteText.bytes(ofArgument: clause))
            }
        }
        let transaction = try TransactionText.parse(lines)
        let result = try await options.withClient(.client, writing: write) { client, _ in
            guard let nested = transaction.nested else { return try await client.txn(transaction) }
            return TransactionResult(try await client.txn(nested), of: nested)
        }
        // If the else list changed something, the code for a failed output must not claim that nothing changed.
        let code: Failure.Code = result.revision == nil ? .refused : .unwritten
        switch options.output {
        case .table: try Console.out(Self.text(result), orExitWith: code)
        case .json: try Console.out(Self.json(result).text + "\n", orExitWith: code)
        }
        if !result.succeeded { throw Failure(.absent, "a comparison did not hold") }
    }

    static func text(_ result: TransactionResult) -> String {
        var text = result.succeeded ? "then" : "else"
        text += result.revision.map { ", revision \($0)\n" } ?? ", nothing changed\n"
        for operation in result.results {
            switch operation {
            case .put(let previous):
                text += "put" + (previous.map { ", was \(ByteText.shown($0.value))" } ?? "") + "\n"
            case .deleted(let count, let previous):
                text += "deleted \(count)\n" + previous.map(line).joined()
            case .range(let page):
                text += "got \(page.entries.count)\(page.hasMore ? ", there are more" : "")\n"
                text += page.entries.map(line).joined()
            }
        }
        return text
    }

    private static func line(_ entry: KeyValue) -> String {
        "  \(ByteText.shown(entry.key))  \(entry.revision)  \(ByteText.shown(entry.value))\n"
    }

    static func json(_ result: TransactionResult) -> JSON {
        .object([
            .init("succeeded", .bool(result.succeeded)), .init("revision", .number(result.revision)),
            .init(
                "results",
                .array(
                    result.results.map { operation in
                        switch operation {
                        case .put(let previous):
                            .object([
                                .init("operation", .string("put")),
                                .init("previous", previous.map(JSON.entry) ?? .null),
                            ])
                        case .deleted(let count, let previous):
                            .object([
                                .init("operation", .string("delete")), .init("deleted", .number(count)),
                                .init("previous", .array(previous.map(JSON.entry))),
                            ])
                        case .range(let page):
                            .object([
                                .init("operation", .string("get")),
                                .init("entries", .array(page.entries.map(JSON.entry))),
                                .init("more", .bool(page.hasMore)),
                            ])
                        }
                    })),
        ])
    }
}

extension JSON {
    /// A key with its value, revisions and lease.
    static func entry(_ entry: KeyValue) -> JSON {
        .object([
            JSON.bytes("key", entry.key), JSON.bytes("value", entry.value), .init("revision", .number(entry.revision)),
            .init("created", .number(entry.created)), .init("version", .number(entry.version)),
            .init("lease", .number(entry.lease)),
        ])
    }
}
