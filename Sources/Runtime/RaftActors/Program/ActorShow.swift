internal import RaftCommandLine

struct ActorShow<Program: ActorProgram>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "show", abstract: "Show the group, state, timers, effects and backlog of an actor.",
            discussion: """
                The backlog counts its messages to other actors that are not confirmed. At most \
                \(ActorReport.maximumItemCount) timers and effects are listed, with the ids of `raft timer` and `raft effect`. \
                Needs the context's admin certificate, and is audited. With -o json or RAFT_CODED_JSON=1, a Decimal, URL, Date \
                or Duration has its coded form.

                Exits with 3 if the actor does not exist, and with 1 if its state cannot be shown. The rest is shown all the same.

                \(Failure.exitCodeHelp)
                """)
    }

    @Argument(help: "The kind of the actor.") var kind: String
    @Argument(help: "Its id.") var id: String
    @OptionGroup var options: ActorOptions

    func run() async throws {
        let (text, failure) = try await result()
        try Console.out(text)
        if let failure { throw failure }
    }

    func result() async throws -> (text: String, failure: Failure?) {
        try Program.checkArguments(kind: kind, id: id)
        let (report, group) = try await options.withInspector(of: Program.self) {
            (try await $0.report(of: kind, id), $0.group(of: kind, id))
        }
        let name = ActorNames.actor(kind, id)
        let failure: Failure? =
            report.exists
            ? report.problem.map { Failure(.refused, "cannot show the state of \(name): \($0); ask it with a query") }
            : Failure(.absent, "\(name) does not exist")
        if options.output == .json { return (json(report, group).text + "\n", failure) }
        return (text(report, group), failure)
    }

    private func text(_ report: ActorReport, _ group: String) -> String {
        func count(_ all: Int, shown: Int) -> String { all > shown ? "\(all), the first \(shown) below" : "\(all)" }
        let summary = Table(rows: [
            ["actor", ActorNames.actor(kind, id)], ["group", "\(group), led by host \(report.host)"],
            ["state", report.readableState ?? report.state ?? "-"],
            ["timers", count(report.timerCount, shown: report.timers.count)],
            ["effects", count(report.effectCount, shown: report.effects.count)], ["backlog", "\(report.backlog)"],
        ])
        var (timers, effects) = (Table(["ID", "DUE", "TIMER"]), Table(["ID", "FAILURES", "EFFECT", "PROBLEM"]))
        for timer in report.timers {
            let value = timer.readableValue ?? timer.value
            timers.add([timer.id, timer.due.map(UTC.text) ?? "held", value].map { .init($0) })
        }
        for effect in report.effects {
            let value = effect.readableValue ?? effect.value
            effects.add([effect.id, "\(effect.failureCount)", value, effect.problem ?? "-"].map { .init($0) })
        }
        let tables = [summary, report.timers.isEmpty ? nil : timers, report.effects.isEmpty ? nil : effects]
        return tables.compactMap { $0?.text(color: false) }.joined(separator: "\n")
    }

    /// Timers and effects have the fields of `raft timer list` and `raft effect list`.
    private func json(_ report: ActorReport, _ group: String) -> JSON {
        let timers = report.timers.map {
            JSON.object([
                .init("id", .string($0.id)), .init("value", .string($0.readableValue ?? $0.value)),
                .init("due", .string($0.due.map(UTC.text))), .init("held", .bool($0.due == nil)),
            ])
        }
        let effects = report.effects.map {
            JSON.object([
                .init("id", .string($0.id)), .init("value", .string($0.readableValue ?? $0.value)),
                .init("failures", .count($0.failureCount)), .init("problem", .string($0.problem)),
            ])
        }
        let fields: [JSON.Field] = [
            .init("kind", .string(kind)), .init("id", .string(id)), .init("group", .string(group)),
            .init("leader", .number(report.host)), .init("exists", .bool(report.exists)),
            .init("state", (report.readableState ?? report.state).map(JSON.verbatim) ?? .null),
            .init("problem", .string(report.problem)),
            .init("timerCount", .count(report.timerCount)), .init("timers", .array(timers)),
            .init("effectCount", .count(report.effectCount)), .init("effects", .array(effects)),
            .init("backlog", .count(report.backlog)),
        ]
        return .object(fields)
    }
}
