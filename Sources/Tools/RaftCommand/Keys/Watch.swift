internal import ArgumentParser
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct Watch: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        abstract: "Print changes to a key or a range as they happen.",
        discussion: """
            Prints each change once and in order, one per line: its revision, "set" or "removed", the key, and the value. If \
            the node that serves the watch is lost, the watch continues at another node. Earlier changes are printed with \
            --from, as far back as the cluster keeps them (`raft serve --history-revisions`). The command ends after --limit \
            changes, when the reader of its output closes the pipe, or when it is stopped.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var range: RangeOptions
    @Option(
        help: ArgumentHelp("Begin with the changes of this revision. Default: only new changes.", valueName: "revision")
    )
    var from: UInt64?
    @Flag(help: "Also print the value that each change has replaced.") var previous = false
    @Flag(help: "Print only changes that set a key.") var setOnly = false
    @Flag(help: "Print only changes that remove a key.") var removedOnly = false
    @Option(help: ArgumentHelp("End after this many changes.", valueName: "count")) var limit: Int?
    @Flag(help: "Also print, from time to time, the revision up to which all changes have been printed.")
    var progress = false
    @OptionGroup var options: ClientOptions

    func validate() throws {
        if let limit, limit < 1 { throw ValidationError("--limit \(limit): at least 1") }
        if setOnly, removedOnly { throw ValidationError("--set-only and --removed-only exclude each other") }
    }

    func run() async throws {
        Console.leaveWithReader()
        try await options.withClient(.client, saysWaiting: false) { client, _ in
            var count = 0
            let wanted = WatchOptions(
                includesPrevious: previous, includesPuts: !removedOnly, includesDeletes: !setOnly)
            let watch: KeyWatch
            if let from {
                watch = client.watch(range.range, from: from, wanted)
            } else {
                watch = try await client.watch(range.range, wanted)
            }
            for try await event in watch {
                if case .progress = event, !progress { continue }
                let line =
                    options.output == .json
                    ? Self.json(event, previous: previous).text : Self.text(event, previous: previous)
                guard try Console.outPart(line + "\n") else { return }
                if case .change = event { count += 1 }
                if let limit, count >= limit { return }
            }
        }
    }

    static func text(_ event: WatchEvent, previous: Bool = false) -> String {
        switch event {
        case .progress(let revision): return "\(revision) progress"
        case .change(let change):
            let was = previous ? change.previous.map { " was \(ByteText.shown($0.value))" } ?? " was absent" : ""
            guard let entry = change.entry else {
                return "\(change.revision) removed \(ByteText.shown(change.key))" + was
            }
            return "\(change.revision) set \(ByteText.shown(change.key)) \(ByteText.shown(entry.value))" + was
        }
    }

    static func json(_ event: WatchEvent, previous: Bool = false) -> JSON {
        switch event {
        case .progress(let revision):
            return .object([.init("event", .string("progress")), .init("revision", .number(revision))])
        case .change(let change):
            var fields: [JSON.Field] = [
                .init("event", .string(change.entry == nil ? "removed" : "set")),
                .init("revision", .number(change.revision)), .init("ordinal", .number(UInt64(change.ordinal))),
                JSON.bytes("key", change.key),
            ]
            if let entry = change.entry {
                fields += [
                    JSON.bytes("value", entry.value), .init("created", .number(entry.created)),
                    .init("version", .number(entry.version)),
                ]
            }
            if previous { fields.append(.init("previous", change.previous.map(JSON.entry) ?? .null)) }
            return .object(fields)
        }
    }
}
