internal import RaftPlatform
internal import RaftStorage

struct BundleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bundle",
        abstract: "Deploy a cluster: write one file for each machine, and install it there.",
        subcommands: [BundleCreate.self, BundleAdd.self, BundleUpdate.self, BundleRemove.self, BundleInstall.self])

    /// Runs local work, and converts its errors to a ``Failure``.
    static func local<Value>(_ body: () throws -> Value) throws -> Value {
        do { return try body() } catch { throw (error as? RaftError).map { Failure($0) } ?? error }
    }
}

struct BundleCreate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create",
        abstract: "Write the authority, the context file and the bundles of a new cluster.",
        discussion: """
            The machines get the ids 1, 2, … in their order. NAME.bundle has a machine's settings, certificate and key; \
            operator.bundle has the context file and its certificates. Keep the folder secret, and off the nodes.

              raft bundle create --cluster prod a=10.0.0.1@paris b=10.0.0.2@berlin c=10.0.0.3@rome

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The machines, each NAME=HOST[:PORT][@ZONE]. The default port is 7001.") var machines: [String]
    @Option(help: ArgumentHelp("The cluster's name.", valueName: "name")) var cluster: String
    @Option(help: ArgumentHelp("The folder to create. Default: the cluster's name.", valueName: "dir"))
    var folder: String?
    @Option(help: ArgumentHelp("A machine that votes without data; may be given more than once.", valueName: "name"))
    var witness: [String] = []
    @Option(
        name: .customLong("set"),
        help: ArgumentHelp(
            "A variable for every node, such as RAFT_QUOTA=8GiB; may be given more than once. Witnesses get only RAFT_ variables, and none about backups.",
            valueName: "name=value"))
    var settings: [String] = []
    @Option(
        help: ArgumentHelp(
            "Run this program of a state machine instead of the key-value server: its path on the machines.",
            valueName: "file"))
    var nodeProgram: String?
    @Option(
        help: ArgumentHelp(
            "Run this service of actors instead of the key-value server: its path on the machines.", valueName: "file"))
    var program: String?
    @Option(help: "The validity of the certificates in days.") var days = 365

    func validate() throws { try CertIssue.checkDays(days) }

    func run() throws {
        let plan = try BundlePlan(
            cluster: cluster, machines: machines, witnesses: witness, settings: settings, program: program,
            nodeProgram: nodeProgram)
        let folder = BundleFolder(path: folder ?? cluster)
        try BundleCommand.local { try folder.create(plan, days: days) }
        var table = Table(["ID", "ADDRESS", "ZONE", "BUNDLE"])
        for machine in plan.machines {
            let cells = ["\(machine.id)", machine.address, machine.zone ?? "-", folder.file(machine.name + ".bundle")]
            table.add(cells.map { .init($0) })
        }
        try Console.out(
            table.text(color: Console.usesColor) + """
                On each machine, as root: raft bundle install NAME.bundle --bootstrap
                Then here: raft \(program == nil ? "status" : "group list") --context \(ShellWord.quoted(folder.path))

                """, orExitWith: .unwritten)
    }
}

struct BundleAdd: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Write the bundle of a further machine.",
        discussion: """
            Also adds its address to the context file. A cluster of nodes changes only with `raft member add`; \
            a host of actors gets replicas once it runs.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The machine: NAME=HOST[:PORT][@ZONE].") var machine: String
    @Option(help: ArgumentHelp("The folder that `raft bundle create` wrote.", valueName: "dir")) var folder: String
    @Option(help: ArgumentHelp("The node's id. Default: the next one in the folder.", valueName: "n")) var id: UInt64?
    @Flag(help: "The machine votes without data.") var witness = false
    @Option(help: "The validity of its certificate in days.") var days = 365

    func validate() throws { try CertIssue.checkDays(days) }

    func run() throws {
        let folder = BundleFolder(path: folder)
        let (added, isHost) = try BundleCommand.local {
            try folder.add(machine, id: id, isWitness: witness, days: days)
        }
        let next =
            isHost ? "group list" : "member add \(added.id) \(added.address) --promote"
        try Console.out(
            """
            \(folder.file(added.name + ".bundle")) is for node \(added.id)
            On its machine, as root: raft bundle install \(added.name).bundle --join
            Then here: raft \(next) --context \(ShellWord.quoted(folder.path))

            """, orExitWith: .unwritten)
    }
}

struct BundleUpdate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "update",
        abstract: "Write every bundle again, with the current files of the folder.",
        discussion: """
            The bundles get the folder's certificates, ca.pem, crl.pem and identities.txt, and the settings in cluster.json. \
            A machine takes its bundle with `raft bundle install --replace`. It loads new certificates by itself, and new \
            settings at its next start.

              raft bundle update --folder prod --renew

            \(Failure.exitCodeHelp)
            """)

    @Option(help: ArgumentHelp("The folder that `raft bundle create` wrote.", valueName: "dir")) var folder: String
    @Flag(help: "First replace all certificates and keys that `raft bundle` has issued.") var renew = false
    @Option(help: "With --renew: their validity in days. Default: 365.") var days: Int?
    @Option(
        name: .customLong("set"),
        help: ArgumentHelp(
            "Change a variable for every node, or remove it with an empty value; may be given more than once.",
            valueName: "name=value"))
    var settings: [String] = []

    func validate() throws {
        guard let days else { return }
        guard renew else { throw ValidationError("--days needs --renew") }
        try CertIssue.checkDays(days)
    }

    func run() throws {
        let folder = BundleFolder(path: folder)
        let written = try BundleCommand.local {
            try folder.update(settings: settings, renewingFor: renew ? days ?? 365 : nil)
        }
        var table = Table(["ID", "BUNDLE", "VALID UNTIL"])
        for (machine, end) in written {
            table.add(
                ["\(machine.id)", folder.file(machine.name + ".bundle"), CertInspect.time(end)].map { .init($0) })
        }
        try Console.out(
            table.text(color: Console.usesColor)
                + "On each machine, as root: raft bundle install NAME.bundle --replace\n",
            orExitWith: .unwritten)
    }
}

struct BundleRemove: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove",
        abstract: "Remove a machine from the folder.",
        discussion: """
            Deletes its bundle and its key, and takes its address out of the context file. The cluster does not change; \
            the command prints how to remove the member and revoke its certificate.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The machine's name.") var machine: String
    @Option(help: ArgumentHelp("The folder that `raft bundle create` wrote.", valueName: "dir")) var folder: String

    func run() throws {
        let (removed, isHost) = try BundleCommand.local { try BundleFolder(path: folder).remove(machine) }
        try Console.out(
            """
            node \(removed.id) is removed from \(folder)
            If it is still a member: raft \(isHost ? "group replace-host" : "member remove") \(removed.id) --context \(ShellWord.quoted(folder))
            Then, in \(folder): raft cert revoke --name peer/\(removed.id) --context .

            """, orExitWith: .unwritten)
    }
}

struct BundleInstall: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "install",
        abstract: "Install a bundle in /etc/raft, and start its node.",
        discussion: """
            Run it as root, after installing the package. A program of your own needs no package: this command adds the \
            user raft and the unit raft.service. With --bootstrap or --join it enables and starts the service; without them it \
            only writes the files, as a restore needs. If the start fails, remove the cause and repeat the command. It never \
            changes a data directory, and keeps the certificates and settings of an installed node.

            Exit codes:
              0 success
              1 refused, or the node did not start
              2 wrong usage
              7 success, but the result could not be written
            """)

    @Argument(help: "The bundle; - for standard input.") var file: String
    @Flag(help: "Start the node as an initial member of a cluster that has never run.") var bootstrap = false
    @Flag(
        help: "Start the node as a new or replaced member. Unless it runs actors, it then waits for `raft member add`.")
    var join = false
    @Flag(help: "Overwrite certificates and settings, and remove those that the folder has dropped.")
    var replace = false

    func validate() throws {
        if bootstrap, join { throw ValidationError("--bootstrap and --join exclude each other; give one of them") }
    }

    func run() async throws {
        guard geteuid() == 0 else { throw Failure(.refused, "only root can install a bundle; use sudo") }
        let text = file == "-" ? SavedText.repairedText(try Console.readAll()) : try PlainFile.text(file)
        let bundle = try BundleFile.decode(text, from: file == "-" ? "standard input" : file)
        if let program = bundle.program {
            guard access(program, X_OK) == 0 else {
                throw Failure(.refused, "there is no program \(program); copy it there, and make it executable")
            }
            try await ServiceUnit.addUser()
        }
        let system = Installation()
        let start: Installation.FirstStart? = bootstrap ? .bootstrap : join ? .join : nil
        guard let node = try BundleCommand.local({ try system.install(bundle, start: start, replacing: replace) })
        else {
            return try say("\(Installation.context) is installed; root can use it without --context")
        }
        // The permission to begin empty must not wait for the day on which this data is lost.
        defer { if node.hasData { unlink(system.firstStart) } }
        // Otherwise the next restart would run the unit that systemd has read before.
        if bundle.program != nil, Systemd.isRunning { try await Systemd.reload() }
        if node.isKept { Console.error("the installed certificates and settings are kept; --replace overwrites them") }
        for note in node.notes { Console.error(note) }
        if start == nil, node.hasData {
            let next = node.hasNewSettings ? "; its settings have changed, so run: systemctl restart raft" : ""
            return try say("\(node.title) is installed\(next)")
        }
        guard start != nil else {
            return try say("\(node.title) is installed; once it has data, run: systemctl enable --now raft")
        }
        guard Systemd.isRunning else {
            let first = node.hasData ? "" : " and, the first time only, of \(system.firstStart)"
            return try say(
                "\(node.title) is installed, but systemd does not run; start `\(bundle.program ?? "raft") serve` as the user raft, with the variables of /etc/raft/raft.env\(first)"
            )
        }
        do throws(Failure) {
            try? await Systemd.control("reset-failed")
            for verb in ["enable", "restart"] { try await Systemd.control(verb) }
        } catch {
            throw Failure(
                .refused,
                "\(node.title) is installed, but did not start: \(error.message)\n`journalctl -u raft -n 20` says why. Remove the cause, and repeat this command"
            )
        }
        try say(
            "\(node.title) runs\(node.hasData ? " on its earlier data" : join && bundle.kind != .host ? ", and waits for `raft member add`" : "")"
        )
    }

    private func say(_ line: String) throws { try Console.out(line + "\n", orExitWith: .unwritten) }
}
