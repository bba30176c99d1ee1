/// The options and the output of `raft timer list` and `raft effect list`.
struct AgendaListing: ParsableArguments {
    @Option(help: ArgumentHelp("List at most so many, up to \(ListAgendaRequest.maximumLimit).", valueName: "n"))
    var limit = 100
    @OptionGroup var options: AdminOptions

    func validate() throws {
        guard (1...ListAgendaRequest.maximumLimit).contains(limit) else {
            throw ValidationError("--limit \(limit): from 1 to \(ListAgendaRequest.maximumLimit)")
        }
    }

    func show(effects: Bool) async throws {
        let list = try await options.withAdmin { client, _ in
            try await client.list(
                ListAgendaRequest(isForEffects: effects, limit: limit), timeout: options.timeout.duration)
        }
        let text =
            options.output == .json ? Self.json(list, effects: effects).text + "\n" : Self.text(list, effects: effects)
        try Console.out(text, orExitWith: .unwritten)
    }

    static func text(_ list: ListAgendaResponse, effects: Bool) -> String {
        var table = Table(effects ? ["ID", "FAILURES", "EFFECT", "PROBLEM"] : ["ID", "DUE", "TIMER"])
        for item in list.items {
            let cells =
                effects
                ? [item.id, "\(item.failureCount)", item.value, MemberText.escaped(item.problem ?? "-")]
                : [item.id, item.problem ?? UTC.text(item.due), item.value]
            table.add(cells.map { .init(ByteText.legible($0)) })
        }
        let rest = list.count > list.items.count ? "\(list.items.count) of \(list.count) are shown; see --limit\n" : ""
        return table.text(color: false) + rest
    }

    static func json(_ list: ListAgendaResponse, effects: Bool) -> JSON {
        let items = list.items.map { item -> JSON in
            let own: [JSON.Field] =
                effects
                ? [.init("failures", .number(item.failureCount)), .init("problem", .string(item.problem))]
                : [
                    .init("due", item.problem == nil ? .string(UTC.text(item.due)) : .null),
                    .init("held", .bool(item.problem != nil)),
                ]
            return .object([.init("id", .string(item.id)), .init("value", .string(item.value))] + own)
        }
        return .object([.init("count", .number(list.count)), .init(effects ? "effects" : "timers", .array(items))])
    }
}

extension AdminOptions {
    func repair(_ request: RepairAgendaRequest, saying text: String) async throws {
        try await withAdmin { client, _ in try await client.repair(request, timeout: timeout.duration) }
        try Console.out((output == .json ? JSON.object([.init("done", .string(text))]).text : text) + "\n")
    }
}
