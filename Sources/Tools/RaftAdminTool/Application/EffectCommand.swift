struct EffectCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "effect", abstract: "List and drop the pending effects of an application.",
        subcommands: [EffectList.self, EffectDrop.self])
}

struct EffectList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the effects that are not done.",
        discussion: """
            Failing effects come first. FAILURES counts the attempts of the current leader.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var listing: AgendaListing

    func run() async throws { try await listing.show(effects: true) }
}

struct EffectDrop: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drop", abstract: "Give up on an effect.",
        discussion: """
            It counts as done, and the application is not told. An attempt that is running may still succeed.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The effect, as `raft effect list` names it.") var id: String
    @OptionGroup var options: AdminOptions

    func run() async throws { try await options.repair(.init(.dropEffect, id: id), saying: "dropped effect \(id)") }
}
