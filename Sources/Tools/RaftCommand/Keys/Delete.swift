internal import ArgumentParser
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct Delete: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        abstract: "Delete a key, or all keys of a range atomically.",
        discussion: """
            The exit code is 3 if there was nothing to delete.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var range: RangeOptions
    @Flag(help: "Print the deleted keys and their values.") var previous = false
    @OptionGroup var write: WriteOptions
    @OptionGroup var options: ClientOptions

    func run() async throws {
        guard range.isOneKey, !previous else { return try await removeRange() }
        let key = ByteText.bytes(ofArgument: range.key)
        let result = try await options.withClient(.client, writing: write) { client, _ in
            try await client.delete(key)
        }
        switch options.output {
        case .table:
            if let revision = result.revision { try Console.out("revision \(revision)\n", orExitWith: .unwritten) }
        case .json:
            try Console.out(
                Self.json(key, result).text + "\n", orExitWith: result.revision == nil ? .refused : .unwritten)
        }
        if result.revision == nil { throw Failure(.absent, "key \"\(ByteText.shown(key))\" does not exist") }
    }

    private func removeRange() async throws {
        let result = try await options.withClient(.client, writing: write) { client, _ in
            try await client.delete(range.range, returningPrevious: previous)
        }
        switch options.output {
        case .table:
            if let revision = result.revision {
                let removed = previous ? RangeCommand.table(result.previous).text(color: Console.usesColor) : ""
                try Console.out("revision \(revision), \(result.count) removed\n" + removed, orExitWith: .unwritten)
            }
        case .json:
            try Console.out(
                Self.json(result).text + "\n", orExitWith: result.revision == nil ? .refused : .unwritten)
        }
        if result.revision == nil { throw Failure(.absent, "no key in this range exists") }
    }

    static func json(_ key: [UInt8], _ result: DeleteResult) -> JSON {
        .object([
            JSON.bytes("key", key), .init("revision", .number(result.revision)),
            .init("previousRevision", .number(result.previousRevision)),
        ])
    }

    static func json(_ result: RangeDeletion) -> JSON {
        .object([
            .init("revision", .number(result.revision)), .init("deleted", .number(result.count)),
            .init("previous", .array(result.previous.map(JSON.entry))),
        ])
    }
}
