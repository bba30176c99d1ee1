/// What all nodes or hosts hold.
struct HeldTable {
    private(set) var rows: [(item: HeldResponse.Item, nodes: [NodeID])] = []
    private var silent: [String] = []

    init(_ answers: [(endpoint: String, answer: HeldResponse?)]) {
        silent = answers.filter { $0.answer == nil }.map(\.endpoint)
        for answer in answers.compactMap(\.answer).sorted(by: { $0.node < $1.node }) {
            for item in answer.items {
                guard let at = rows.firstIndex(where: { Self.areSame($0.item, item) }) else {
                    rows.append((item, [answer.node]))
                    continue
                }
                if !rows[at].nodes.contains(answer.node) { rows[at].nodes.append(answer.node) }
                // Not every member knows the field.
                if item.kind == HeldResponse.Item.stopKind, item.text.count > rows[at].item.text.count {
                    rows[at].item = item
                }
            }
        }
    }

    private static func areSame(_ known: HeldResponse.Item, _ item: HeldResponse.Item) -> Bool {
        guard item.id.isEmpty else { return known.id == item.id }
        return item.kind == HeldResponse.Item.stopKind
            ? known.kind == item.kind && known.group == item.group : known == item
    }

    /// - Parameter id: of a hold to end; then the table has what was ended.
    init(_ options: ClientOptions, releasing id: String = "") async throws {
        try await self.init(options, asking: HeldRequest(release: id))
    }

    init(_ options: ClientOptions, asking request: HeldRequest) async throws {
        let answers = try await options.withAdmin(saysWaiting: false) { client, context in
            var endpoints = context.endpoints
            let hosts = (try? await GroupTable(client, context, onlyHosts: true))?.hosts ?? []
            endpoints += hosts.map(\.endpoint).filter { !endpoints.contains($0) }
            let results = await client.askEach(endpoints) { try await client.held(request, at: $0) }
            if results.allSatisfy({ $0.result.failure != nil }), let error = results.first?.result.failure {
                throw error
            }
            return results.map { (endpoint: $0.endpoint, answer: try? $0.result.get()) }
        }
        self.init(answers)
    }

    func item(_ id: String) throws(Failure) -> HeldResponse.Item {
        guard !id.isEmpty, let row = rows.first(where: { $0.item.id == id }) else {
            throw Failure(.refused, "nothing with the id \(id) is held; `raft held list` shows the ids\(absence)")
        }
        return row.item
    }

    static func repair(_ request: RepairAgendaRequest, in group: String, _ options: ClientOptions) async throws {
        try await options.withAdmin(inGroup: group.isEmpty ? nil : group) { client, _ in
            try await client.repair(request, timeout: options.timeout.duration)
        }
    }

    /// These stand in the place of an id, which is hexadecimal.
    static let selections = [
        "replies": "all held replies and calls of `undelivered`", "messages": "all waiting messages",
        "undelivered": "all undelivered messages",
    ]

    /// Asks every group, because a new leader reports its waiting messages only after it has caught up.
    static func repairAllGroups(_ request: RepairAgendaRequest, _ options: ClientOptions) async throws {
        let timeout = options.timeout.duration
        let failure = try await options.withAdmin(saysWaiting: false) { client, context -> Failure? in
            guard let table = try? await GroupTable(client, context) else {
                try await client.repair(request, timeout: timeout)
                return nil
            }
            return await repairGroups(of: table, request, client, timeout: timeout)
        }
        if let failure { throw failure }
    }

    /// Returns the last failure.
    private static func repairGroups(
        of table: GroupTable, _ request: RepairAgendaRequest, _ client: AdminClient, timeout: Duration
    ) async -> Failure? {
        var last: Failure?
        for row in table.rows {
            do { try await table.client(for: row, sharing: client).repair(request, timeout: timeout) } catch {
                let failure = Failure(error)
                last = Failure(failure.code, "group \(row.replica.group): \(failure.message)")
            }
        }
        return last
    }

    var absence: String { silent.isEmpty ? "" : "; no answer from \(silent.joined(separator: ", "))" }

    var text: String {
        guard !rows.isEmpty else { return "nothing is held\(absence)\n" }
        var table = Table(["ID", "GROUP", "KIND", "ON", "PROBLEM"])
        for (item, nodes) in rows {
            let cells = [item.id, item.group, item.kind, nodes.map(\.description).joined(separator: ","), item.text]
            table.add(cells.map { .init($0.isEmpty ? "-" : ByteText.legible($0)) })
        }
        return table.text(color: false) + (silent.isEmpty ? "" : "\(absence.dropFirst(2))\n")
    }

    func json(waiting: WaitingWorkTable) -> JSON {
        let items = rows.map { item, nodes in
            JSON.object([
                .init("id", .string(item.id)), .init("group", .string(item.group)), .init("kind", .string(item.kind)),
                .init("nodes", .array(nodes.map { .number($0.rawValue) })), .init("problem", .string(item.text)),
            ])
        }
        return .object([
            .init("held", .array(items)), .init("silent", .array(silent.map { .string($0) })),
            .init("waiting", waiting.json),
        ])
    }
}
