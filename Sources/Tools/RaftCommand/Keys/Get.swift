internal import ArgumentParser
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct Get: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        abstract: "Print the value of a key.",
        discussion: """
            The value is printed byte for byte; a line end is added only on a terminal. The exit code is 3 if the key does \
            not exist.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The key.") var key: String
    @OptionGroup var past: PastOption
    @OptionGroup var read: ReadOptions
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let key = ByteText.bytes(ofArgument: key)
        let found = try await options.withClient(.client) { client, _ in
            guard let revision = past.revision else { return try await client.get(key, read.consistency) }
            return try await client.get(key, at: revision, read.consistency)
        }
        switch options.output {
        case .table:
            guard let found else { break }
            guard Console.isOutputTerminal else { return try Console.out(found.value) }
            try Console.out((String(validating: found.value, as: UTF8.self) ?? ByteText.shown(found.value)) + "\n")
        case .json: try Console.out(Self.json(key, found).text + "\n")
        }
        if found == nil { throw Failure(.absent, "key \"\(ByteText.shown(key))\" does not exist") }
    }

    static func json(_ key: [UInt8], _ found: KeyValue?) -> JSON {
        .object(
            [JSON.bytes("key", key)]
                + [found.map { JSON.bytes("value", $0.value) } ?? .init("value", .null)]
                + [
                    .init("revision", .number(found?.revision)), .init("created", .number(found?.created)),
                    .init("version", .number(found?.version)), .init("lease", .number(found?.lease)),
                ])
    }
}
