/// The messages, timers and effects that are held or undelivered, as the leaders of all groups report them.
struct WaitingWorkTable {
    struct Answer {
        /// Empty for nodes.
        let group: String
        /// Nil if no leader has answered.
        let list: ListAgendaResponse?
    }

    private struct Row {
        let id: WaitingWorkID
        let item: ListAgendaResponse.Item
    }

    /// The holds are worth seeing soon, also if a trap has left a group without a leader.
    private static let patience = Duration.seconds(2)

    private var rows: [Row] = []
    private var count: UInt64 = 0
    private var silentGroups: [String] = []

    init(_ answers: [Answer]) {
        for answer in answers.sorted(by: { $0.group < $1.group }) {
            guard let list = answer.list else {
                silentGroups.append(answer.group)
                continue
            }
            let own = list.items.compactMap { item in
                WaitingWorkID.Kind(rawValue: item.kind).map {
                    Row(id: WaitingWorkID(group: answer.group, kind: $0, item: item.id), item: item)
                }
            }
            rows += own
            if !own.isEmpty { count &+= list.count }
        }
    }

    /// - Parameter limit: for each group.
    init(_ options: ClientOptions, limit: Int) async throws {
        let timeout = max(Self.patience, options.timeout.duration / 5)
        let answers = try await options.withAdmin(saysWaiting: false) { client, context -> [Answer] in
            guard let table = try? await GroupTable(client, context) else {
                return [Answer(group: "", list: await Self.list(client, limit: limit, timeout: timeout))]
            }
            return await Self.askGroups(of: table, client, limit: limit, timeout: timeout)
        }
        self.init(answers)
    }

    private static func askGroups(
        of table: GroupTable, _ client: AdminClient, limit: Int, timeout: Duration
    ) async -> [Answer] {
        // A leader with such work reports a problem, so the other groups can go on resting.
        let rows = table.rows.filter { $0.problem != nil }
        return await withTaskGroup(of: Answer.self) { tasks in
            var answers: [Answer] = []
            for (position, row) in rows.enumerated() {
                if position >= 16, let answer = await tasks.next() { answers.append(answer) }
                let group = row.replica.group
                let own = table.client(for: row, sharing: client)
                tasks.addTask { Answer(group: group, list: await list(own, limit: limit, timeout: timeout)) }
            }
            for await answer in tasks { answers.append(answer) }
            return answers
        }
    }

    private static func list(_ client: AdminClient, limit: Int, timeout: Duration) async -> ListAgendaResponse? {
        let request = ListAgendaRequest(isForEffects: false, isForWaitingWork: true, limit: limit)
        do {
            return try await client.list(request, timeout: timeout)
        } catch {
            // A refusal means that the program is no application.
            return error.code == .refused ? ListAgendaResponse(items: [], count: 0) : nil
        }
    }

    /// Empty if it is known that nothing waits.
    var text: String {
        var text = ""
        if !rows.isEmpty {
            var table = Table(["WAITING", "WORK", "REASON"])
            for row in rows {
                let cells = [row.id.description, row.item.value.cut(toBytes: 160), row.item.problem ?? "-"]
                table.add(cells.map { .init(ByteText.legible($0)) })
            }
            let more = count > rows.count ? "; --limit prints more" : ""
            text = "\n" + table.text(color: false) + "waiting: \(count)\(more)\n"
        }
        guard !silentGroups.isEmpty else { return text }
        let place = silentGroups == [""] ? "" : " in \(silentGroups.joined(separator: ", "))"
        return text + "no leader has said which work waits\(place)\n"
    }

    var json: JSON {
        let items = rows.map { row in
            JSON.object([
                .init("id", .string(row.id.description)), .init("group", .string(row.id.group)),
                .init("kind", .string(row.item.kind)), .init("work", .string(row.item.value)),
                .init("reason", .string(row.item.problem)),
            ])
        }
        return .object([
            .init("items", .array(items)), .init("count", .number(count)),
            .init("silentGroups", .array(silentGroups.map { .string($0) })),
        ])
    }
}
