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
            // A leader with an earlier release lists its timers instead, without a kind.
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
        let table = try await options.withAdmin(saysWaiting: false) { try? await GroupTable($0, $1) }
        // A leader with such work reports a problem, so the other groups can go on resting.
        let groups = table?.rows.filter { $0.problem != nil }.map(\.replica.group) ?? [""]
        let answers = await withTaskGroup(of: Answer.self) { tasks in
            var answers: [Answer] = []
            for (position, group) in groups.enumerated() {
                if position >= 16, let answer = await tasks.next() { answers.append(answer) }
                tasks.addTask { Answer(group: group, list: try? await Self.list(in: group, limit: limit, options)) }
            }
            for await answer in tasks { answers.append(answer) }
            return answers
        }
        self.init(answers)
    }

    private static func list(in group: String, limit: Int, _ options: ClientOptions) async throws -> ListAgendaResponse
    {
        try await options.withAdmin(saysWaiting: false, inGroup: group.isEmpty ? nil : group) { client, _ in
            let request = ListAgendaRequest(isForEffects: false, isForWaitingWork: true, limit: limit)
            do {
                return try await client.list(request, timeout: max(patience, options.timeout.duration / 5))
            } catch let error as RaftClientError where error.code == .refused {
                // The program is no application.
                return ListAgendaResponse(items: [], count: 0)
            }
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
