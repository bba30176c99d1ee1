struct Standby: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Let learners replace voters that stay silent.",
        discussion: """
            A standby is a learner that takes the vote of a silent voter of its zone, which becomes a standby. `raft status` \
            says why the leader acts or waits.
            """,
        subcommands: [Mark.self, Unmark.self, After.self, Pause.self, Resume.self])

    struct Mark: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a learner a standby.", discussion: Failure.exitCodeHelp)

        @Argument(help: "The learner's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
        @OptionGroup var options: MemberChangeOptions

        func run() async throws { try await options.make(.standby(.mark(node.id, true))) }
    }

    struct Unmark: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a standby an ordinary learner.", discussion: Failure.exitCodeHelp)

        @Argument(help: "The learner's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
        @OptionGroup var options: MemberChangeOptions

        func run() async throws { try await options.make(.standby(.mark(node.id, false))) }
    }

    struct After: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Set how long a voter must be silent before it is replaced.", discussion: Failure.exitCodeHelp)

        @Argument(
            help: "1s to 30d; 10m in a new cluster. Each new leader counts from zero.",
            transform: { try TimeArgument(parsing: $0) })
        var time: TimeArgument
        @OptionGroup var options: MemberChangeOptions

        func run() async throws { try await options.make(.standby(.delay(time.duration))) }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Replace no voters, for example during maintenance.", discussion: Failure.exitCodeHelp)

        @OptionGroup var options: MemberChangeOptions

        func run() async throws { try await options.make(.standby(.pause(true))) }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Replace silent voters again.", discussion: Failure.exitCodeHelp)

        @OptionGroup var options: MemberChangeOptions

        func run() async throws { try await options.make(.standby(.pause(false))) }
    }
}
