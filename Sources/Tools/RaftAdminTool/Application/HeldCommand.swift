struct HeldCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "held",
        abstract: "List, retry and drop held (quarantined) work and dead letters; settle divergences.",
        subcommands: [HeldList.self, HeldAdd.self, HeldRetry.self, HeldDrop.self, HeldAccept.self])
}

struct HeldList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List holds, hangs, dead letters and divergences in all groups.",
        discussion: """
            It asks every node or host for its holds, which needs no leader. The leaders add the work that waits: held \
            messages between actors, timers and effects, and undelivered messages that the program has not handled.

            The kind `stop` is a stop of writes after a divergence, and `closed` a member that serves nothing because its \
            state differs. A host names at most 100 such groups; `raft group list` has all.

            \(Failure.exitCodeHelp)
            """)

    @Option(help: ArgumentHelp("The most waiting items to list for each group.", valueName: "n"))
    var limit = 20
    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard (1...ListAgendaRequest.maximumLimit).contains(limit) else {
            throw ValidationError("--limit \(limit): from 1 to \(ListAgendaRequest.maximumLimit)")
        }
    }

    func run() async throws {
        let table = try await HeldTable(options)
        let waiting = try await WaitingWorkTable(options, limit: limit)
        let text = options.output == .json ? table.json(waiting: waiting).text + "\n" : table.text + waiting.text
        try Console.out(text, orExitWith: .unwritten)
    }
}

struct HeldRetry: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "retry", abstract: "End a hold, so that the code runs again, or retry waiting work.",
        discussion: """
            The work that waits for the hold is tried again. Refused commands and queries are accepted again, but a command that \
            was passed over is not repeated. If the cause is still there, the program traps again.

            An undelivered message is sent again. `undelivered` does that for all groups. `replies` delivers the replies that \
            were skipped, or kept by an earlier release. `messages` retries all messages that wait for you.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "An id from `raft held list`, or `messages`, `undelivered` or `replies`.") var id: String
    @OptionGroup var options: ClientOptions

    func run() async throws {
        if let selection = HeldTable.selections[id] {
            try await HeldTable.repairAllGroups(
                .init(id == "replies" ? .retryReplies : .retryMessages, id: id), options)
            return try Group.say("resumed \(selection)", options)
        }
        if let work = WaitingWorkID(id) {
            try await HeldTable.repair(work.retry(), in: work.group, options)
            return try Group.say("resumed \(ByteText.legible(id))", options)
        }
        let item = try await HeldTable(options).item(id)
        // First, because the timer may trap at once, and that hold must stay.
        let absence = try await HeldTable(options, releasing: id).absence
        if item.kind == "timer", !item.key.isEmpty { try await resumeTimer(of: item) }
        try Group.say("ended the hold \(id)" + absence, options)
    }

    /// The leader may have done that already, and then refuses.
    private func resumeTimer(of hold: HeldResponse.Item) async throws {
        do {
            try await HeldTable.repair(.init(.resumeTimer, id: hold.key), in: hold.group, options)
        } catch let refusal as Failure where refusal.code == .refused {
            let timers = try await options.withAdmin(inGroup: hold.group.isEmpty ? nil : hold.group) { client, _ in
                try await client.list(
                    ListAgendaRequest(isForEffects: false, limit: .max), timeout: options.timeout.duration)
            }
            if timers.items.contains(where: { $0.id == hold.key && $0.problem != nil }) { throw refusal }
        }
    }
}

struct HeldDrop: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drop", abstract: "Discard parked messages (dead letters), or a held effect or timer.",
        discussion: """
            The application is not told. These words drop many messages between actors, in all groups: `undelivered` those \
            that could not be delivered, `replies` the held replies and calls of `undelivered`, and `messages` all that wait.

            It also clears the report of a divergence. `divergence` clears all, and first ends the stop of writes in every \
            group that has one. It fails, and keeps the reports, if a difference still keeps writes from going on.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "An id from `raft held list`, or `messages`, `undelivered`, `replies` or `divergence`.") var id:
        String
    @OptionGroup var options: ClientOptions

    func run() async throws {
        if let selection = HeldTable.selections[id] {
            try await HeldTable.repairAllGroups(.init(id == "replies" ? .dropReplies : .dropMessages, id: id), options)
            return try Group.say("dropped \(selection)", options)
        }
        if let work = WaitingWorkID(id) {
            try await HeldTable.repair(work.drop, in: work.group, options)
            return try Group.say("dropped \(ByteText.legible(id))", options)
        }
        if id == TrapLedger.allDivergences { return try await clearReports(hasResumed: try await resumeWrites()) }
        let item = try await HeldTable(options).item(id)
        if item.kind == TrapLedger.allDivergences { return try await clearReports() }
        guard item.kind == "effect" || item.kind == "timer", !item.key.isEmpty else {
            throw Failure(
                .refused,
                "\(id) is no single effect or timer; `raft held retry \(id)` ends the hold, and `raft held list` has the ids of the work that waits for it"
            )
        }
        try await HeldTable.repair(
            .init(item.kind == "timer" ? .dropTimer : .dropEffect, id: item.key), in: item.group, options)
        try Group.say(
            "dropped \(item.kind) \(item.key)" + (try await HeldTable(options, releasing: id).absence), options)
    }

    /// Returns whether there was a stop.
    private func resumeWrites() async throws -> Bool {
        try await options.withAdmin(saysWaiting: false) { client, context in
            try await DifferenceSurvey(client, context).resumeWrites(client)
        }
    }

    private func clearReports(hasResumed: Bool = false) async throws {
        let cleared = try await HeldTable(options, releasing: id)
        let resumed = hasResumed ? "; writes go on" : ""
        try Group.say("cleared reports of divergence: \(cleared.rows.count)\(resumed)\(cleared.absence)", options)
    }
}
