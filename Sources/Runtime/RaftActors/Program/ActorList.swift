internal import RaftCommandLine

struct ActorList<Program: ActorProgram>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "list", abstract: "List the kinds of actors, or the ids of one kind.",
            discussion: """
                The ids are in the order of their bytes, one in each line. Each byte of an invisible character is written \
                as \\xNN; `-o json` has the exact ids. Groups share no revision, so an actor that is created or removed \
                meanwhile may be listed or not; every other one is listed once. Needs the context's admin certificate, \
                and is audited.

                \(Failure.exitCodeHelp)
                """)
    }

    @Argument(help: "The kind. Without it, each kind is listed with its number of actors and the calls for clients.")
    var kind: String?
    @Option(help: ArgumentHelp("Begin after this id, which need not exist.", valueName: "id")) var after: String?
    @Option(help: ArgumentHelp("List at most so many ids. Default: 100.", valueName: "n")) var limit: Int?
    @OptionGroup var options: ActorOptions

    func validate() throws {
        if let limit, limit < 1 { throw ValidationError("--limit \(limit): give 1 or more") }
        guard kind != nil || after == nil && limit == nil else {
            throw ValidationError("--after and --limit need a kind")
        }
    }

    func run() async throws {
        let (text, note) = try await result()
        try Console.out(text)
        Console.error(note ?? "", prefix: "")
    }

    /// The note is for standard error, so that each line of the text is an id.
    func result() async throws -> (text: String, note: String?) {
        guard let kind else {
            return (text(ofKinds: try await options.withInspector(of: Program.self) { try await $0.counts() }), nil)
        }
        try Program.checkArguments(kind: kind, id: nil)
        let page = try await options.withInspector(of: Program.self) {
            try await $0.page(of: kind, after: after, limit: limit ?? 100)
        }
        let count = page.counts[kind] ?? 0
        guard options.output == .table else {
            let json = JSON.object([
                .init("kind", .string(kind)), .init("count", .count(count)), .init("ids", .strings(page.ids)),
                .init("more", .bool(page.hasMore)),
            ])
            return (json.text + "\n", nil)
        }
        return (
            page.ids.map { ByteText.shown(Array($0.utf8), keepingBackslash: true) + "\n" }.joined(),
            page.hasMore ? "\(page.ids.count) of \(count) are shown; see --limit and --after" : nil
        )
    }

    private func text(ofKinds counts: [String: Int]) -> String {
        let kinds = Program.actors.sorted { $0.kind < $1.kind }
        guard options.output == .table else {
            let items = kinds.map { type in
                JSON.object([
                    .init("kind", .string(type.kind)), .init("count", .count(counts[type.kind] ?? 0)),
                    .init("messages", .strings(type.messageNames)), .init("queries", .strings(type.queryNames)),
                ])
            }
            return JSON.object([.init("kinds", .array(items))]).text + "\n"
        }
        var table = Table(["KIND", "ACTORS", "MESSAGES", "QUERIES"])
        for type in kinds {
            let names = [type.messageNames, type.queryNames].map { $0.isEmpty ? "-" : $0.joined(separator: ",") }
            table.add(([type.kind, "\(counts[type.kind] ?? 0)"] + names).map { .init($0) })
        }
        return table.text(color: false)
    }
}

extension JSON {
    static func count(_ count: Int) -> JSON { .number(UInt64(clamping: count)) }
    fileprivate static func strings(_ texts: [String]) -> JSON { .array(texts.map { .string($0) }) }
}
