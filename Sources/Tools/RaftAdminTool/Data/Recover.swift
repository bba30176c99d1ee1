internal import NIOPosix
internal import RaftStorage

struct Recover<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "recover",
            abstract: "Recover from the permanent loss of a quorum, with the data of one member.",
            discussion: """
                Unsafe. Use it only if a majority of the voters is lost for ever: acknowledged writes that only the lost members \
                had are gone. The commands work on the data directory of a stopped node.

                They first ask the old members, and refuse if one has a leader or a newer log, or if a majority is left. For that \
                they use the node's certificate: that of RAFT_CERT, RAFT_KEY and RAFT_CA, or else that of /etc/raft/raft.env. \
                A drill asks nobody.
                """,
            subcommands: [RecoverPlan<Server>.self, RecoverApply<Server>.self])
    }
}

/// The options of both commands.
struct RecoverOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The data directory of the member to recover from.", valueName: "dir")) var data: String

    @Option(
        help: ArgumentHelp(
            "The data directory of another member that cannot run; may be given more than once. It stands in for that member's answer, and fills the gaps that damage has left.",
            valueName: "dir"))
    var compare: [String] = []

    @Option(help: ArgumentHelp("The new address of the node. Default: its old address.", valueName: "host:port"))
    var address: String?

    @Flag(
        help:
            "Recover although damage has cost records of this log, its replay contradicts a reply, or a witness or a damaged or outvoted member has a newer one."
    )
    var acceptLoss = false

    @Flag(
        help:
            "Recover for practice or to read the data, even if it was superseded. The old directory stays usable, and its cluster does not stop when it meets the result, which makes no regular backups."
    )
    var drill = false

    @OptionGroup var generation: SuccessionOptions

    func validate() throws {
        if drill, !generation.supersedeGeneration.isEmpty {
            throw ValidationError("--drill stops no generation; leave out --supersede-generation or --drill")
        }
    }

    func load(isKeyValue: Bool) throws(Failure) -> OfflineRecovery {
        let succession = generation.succession(supersedesSource: !drill, isDrill: drill, isKeyValue: isKeyValue)
        if let address { try MembersArgument.checkMemberAddress(address, "--address") }
        guard !compare.contains(where: { PlainFile.absolute($0) == PlainFile.absolute(data) }) else {
            throw Failure(.usage, "--compare names the same directory as --data; name those of other members, or none")
        }
        var generator = SystemRandomNumberGenerator()
        do throws(RaftError) {
            return try OfflineRecovery(
                data: data, comparing: compare, address: address, acceptsLoss: acceptLoss, succession: succession,
                using: &generator)
        } catch {
            throw Failure(error)
        }
    }

    /// Asks the old members, and returns what to show if they allow the recovery.
    func review(_ recovery: OfflineRecovery, isKeyValue: Bool) async throws(Failure) -> RecoverView {
        var view = RecoverView(plan: recovery.plan, data: data, damage: recovery.damageNotes, isDrill: drill)
        if !drill { view.answers = try await ask(for: recovery.plan.survivor, isKeyValue: isKeyValue) }
        do throws(RaftError) { view.losses = try recovery.plan.check(against: view.answers ?? []) } catch {
            throw Failure(error)
        }
        return view
    }

    /// Returns nil if only the program can ask. It does so in any case, when it starts.
    private func ask(for survivor: Survivor, isKeyValue: Bool) async throws(Failure) -> [OldMember]? {
        let members = OldMembers(of: survivor, on: MultiThreadedEventLoopGroup.singleton)
        do throws(RaftError) {
            return await members.ask(try SurvivorCertificates().load(for: survivor.cluster, in: data))
        } catch {
            guard isKeyValue else { return nil }
            let listening = await members.listening()
            guard !listening.isEmpty else { return [] }
            throw Failure(
                .refused,
                "recovery refused: the nodes \(listening) may still run, and cannot be asked: \(error.message). Set RAFT_CERT, RAFT_KEY and RAFT_CA to the files of node \(survivor.node), as for `raft serve`, and also RAFT_PEER_CERT, RAFT_PEER_KEY, RAFT_PEER_CA and RAFT_IDENTITIES if it has those"
            )
        }
    }
}

struct RecoverPlan<Server: ServerData>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "plan",
            abstract: "Show what a recovery would do, without changing anything.",
            discussion: """
                The new incarnation and entry are random, and differ each time.

                \(Failure.exitCodeHelp)
                """)
    }

    @OptionGroup var options: RecoverOptions

    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func run() async throws {
        let isKeyValue = Server.isKeyValue(directory: options.data)
        let recovery = try options.load(isKeyValue: isKeyValue)
        defer { recovery.close() }
        let view = try await options.review(recovery, isKeyValue: isKeyValue)
        switch output {
        case .table: try Console.out(view.text)
        case .json: try Console.out(view.json.text + "\n")
        }
    }
}

struct RecoverApply<Server: ServerData>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "apply",
            abstract: "Create a new cluster of one member from its data.",
            discussion: """
                Prints the plan, and asks you to confirm it with the cluster's name. Writes a new data directory. The old one is \
                kept. Except in a drill, it gets a marker that prevents a node from starting on it. If the command is interrupted, run it \
                again with the same options. Then start the node on the new directory, with its old \
                certificate, and add the other nodes with --join and empty data directories.

                For a program with its own state machine, only that program can apply the log. The command then writes the file \
                DIR.recover beside the new directory, and the program does the rest when it is started on DIR. It asks \
                the old members again.

                \(Failure.exitCodeHelp)
                """)
    }

    @OptionGroup var options: RecoverOptions

    @Option(help: ArgumentHelp("The new data directory, which must not exist or be empty.", valueName: "dir")) var into:
        String

    @Flag(help: "Do not ask for confirmation.") var yes = false

    func run() async throws {
        let isFinished: Bool
        do throws(RaftError) {
            isFinished = try OfflineRecovery.finish(data: options.data, into: into, isDrill: options.drill)
        } catch {
            throw Failure(error)
        }
        if isFinished {
            return try Console.out(
                "\(into) has already been recovered from \(options.data); nothing is left to do\n",
                orExitWith: .unwritten)
        }
        let isKeyValue = Server.isKeyValue(directory: options.data)
        let recovery = try options.load(isKeyValue: isKeyValue)
        defer { recovery.close() }
        let plan = recovery.plan
        try Console.out(try await options.review(recovery, isKeyValue: isKeyValue).text)
        if options.drill, options.address == nil {
            Console.error(
                "the drill keeps this member's address, where clients of production would reach it; give it another with --address"
            )
        }
        if !yes { try Confirmation.ask(for: plan.survivor.cluster) }
        guard isKeyValue else {
            return try order(recovery)
        }
        // The operator may have taken long, and members may have come back.
        if !yes { _ = try await options.review(recovery, isKeyValue: isKeyValue) }
        let progress = ProgressLine()
        do throws(RaftError) {
            // The old directory names the new one, and that is read in any working directory.
            try Server.recover(recovery, into: PlainFile.absolute(into)) { step in
                switch step {
                case .applying(let index, let last): progress.show("applied entry \(index) of \(last)")
                case .writing(let count): progress.show("wrote \(count) bytes of state")
                }
            }
        } catch {
            throw Failure(error)
        }
        progress.end()
        let listen = MembersArgument.listenOptions(plan.configuration.address(of: plan.survivor.node))
        try Console.out(
            """
            cluster generation id \(String(plan.mark, radix: 16))
            done. Start this node first, alone: raft serve --id \(plan.survivor.node) --cluster \(plan.survivor.cluster) --data \(into) \(listen) …
            Then start each other node with --join and an empty data directory, and add it: raft member add ID HOST:PORT --promote

            """, orExitWith: .unwritten)
    }

    private func order(_ recovery: OfflineRecovery) throws {
        let node = recovery.plan.survivor.node
        let copies = recovery.damageNotes.isEmpty ? [] : options.compare
        var order = RecoveryOrder(
            from: PlainFile.absolute(options.data), into: PlainFile.absolute(into), address: options.address,
            copies: copies.map(PlainFile.absolute), acceptsLoss: options.acceptLoss)
        order.succession = options.generation.succession(
            supersedesSource: !options.drill, isDrill: options.drill, isKeyValue: false)
        do throws(RaftError) {
            try recovery.keepRevocations(beside: into)
            try order.write()
        } catch {
            throw Failure(error)
        }
        try Console.out(
            """
            \(options.data) holds a program's own state machine. Start that program as node \(node), alone, on the directory \(into): it completes the recovery, as \(order.path) says.
            Then start each other node with `--join` (or `members: .join`) and an empty directory, and add it: raft member add ID HOST:PORT --promote

            """, orExitWith: .unwritten)
    }
}
