internal import RaftGroups
internal import RaftStorage

struct SnapshotRestore<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "restore",
            abstract: "Create a new cluster from a saved snapshot, one member at a time.",
            discussion: """
                Run this once for each member, with the same file, name, members and options. Then start each member with `raft \
                serve`, without --bootstrap and --join, or with the program whose state it is. The new cluster has the state and client sessions of the file, the \
                members of the list, and its own cluster generation id. Members with another generation id refuse each other: \
                those restored from another file or list, and those of the original cluster. If the original cluster is still \
                running, give the new one another name, so that clients cannot confuse them. Revisions, sessions and leases \
                that clients got from the original cluster after the file was saved are invalid in the new one, and are \
                never mistaken for others.

                A regular backup of hosts holds all their groups. Name the new hosts in --members, and run this once for each.

                The command needs no network. If it is interrupted, the data directory is either complete or absent; run the \
                same command again.

                \(Failure.exitCodeHelp)
                """)
    }

    @Argument(
        help:
            "A file written by `raft snapshot save`, or a snapshot file from a data directory; - for standard input. It may be compressed."
    )
    var file: String

    @Option(help: ArgumentHelp("The member's id.", valueName: "n")) var id: UInt64

    @Option(help: ArgumentHelp("The new cluster's name, as in its certificates.", valueName: "name"))
    var cluster: String

    @Option(help: ArgumentHelp("The new data directory, which must not exist or be empty.", valueName: "dir")) var data:
        String

    @Option(
        help: ArgumentHelp(
            "The members of the new cluster, the same on each: 1=host:port,2=host:port,…", valueName: "list"))
    var members: String

    @Option(
        help: ArgumentHelp(
            "A number that must be the same on each member. If the cluster was restored or recovered after the backup was made, give a higher one than ever before; `raft status` shows the last. --supersede then stops the earlier attempts too, and their revisions, sessions and leases are invalid.",
            valueName: "n"))
    var attempt: UInt64 = 1

    @Flag(help: "Make the members of the original cluster stop when they meet the new one. Never use it for a drill.")
    var supersede = false

    @Flag(help: "Restore for practice or to read the data: the new cluster stops nobody, and makes no regular backups.")
    var drill = false

    @OptionGroup var generation: SuccessionOptions

    func validate() throws {
        if id == 0 { throw ValidationError("--id 0; ids begin at 1") }
        if attempt == 0 { throw ValidationError("--attempt 0; attempts begin at 1") }
        if drill, supersede || !generation.supersedeGeneration.isEmpty {
            throw ValidationError("--drill stops no generation; leave out --drill, or the options that supersede")
        }
    }

    /// - Parameter zoneCount: In how many zones the writes of the original needed copies.
    private func warn(of backup: BackupFile, zoneCount: Int) {
        if let warning = RecoveryPlan.warning(aboutCopiesIn: zoneCount) { Console.error(warning) }
        if (try? SavedSnapshot(backup.path).revocations())?.isEmpty == true {
            Console.error(
                "\(backup.name) holds no revocations. If you have revoked certificates, run `raft cert revoke --context .` with the newest crl.pem before clients connect"
            )
        }
        if !drill, let label = try? SavedSnapshot(backup.path).label, label.isForeign(to: cluster) {
            Console.error(
                "\(backup.name) is a backup of cluster \(label.cluster ?? ""), not \(cluster). If it is the wrong file, remove \(data) and start nothing. The new cluster cannot stop one of another name"
            )
        }
        guard !drill, !supersede, generation.supersedeGeneration.isEmpty else { return }
        Console.error(
            "the original cluster keeps serving if it runs, and this one makes backups wherever its settings say. To replace the original, restore with --supersede; to practise, with --drill"
        )
    }

    func run() throws {
        let members = try MembersArgument.parse(members)
        guard members.contains(NodeID(id)) else {
            throw Failure(.usage, "--members does not name node \(id), which is this node; it names \(members)")
        }
        let backup = try BackupFile(file, besides: data)
        if let hosts = try backup.ofHosts() { return try restore(hosts, from: backup, on: members) }
        let path = backup.path
        var generator = SystemRandomNumberGenerator()
        let progress = ProgressLine()
        let plan: RestorePlan
        let isKeyValue: Bool
        var permissions = ""
        do throws(RaftError) {
            isKeyValue = try Server.isKeyValue(SavedSnapshot(path).reader)
            let restore = try OfflineRestore(
                path, cluster: cluster, node: NodeID(id), members: members, attempt: attempt,
                succession: generation.succession(supersedesSource: supersede, isDrill: drill, isKeyValue: isKeyValue),
                using: &generator)
            plan = restore.plan
            let show = { @Sendable (step: OfflineRestore.Progress) in
                switch step {
                case .checking(let count, let all): progress.show("checked \(count) of \(all) bytes")
                case .writing(let count, let all): progress.show("wrote \(count) of \(all) bytes")
                }
            }
            if isKeyValue {
                permissions = "\npermissions are \(try Server.restore(restore, of: path, into: data, progress: show))"
            } else {
                // That machine takes any bytes, so they are only verified and copied.
                try restore.apply(into: data, machine: { WitnessMachine() }, progress: show)
                try ProgramMark(in: data).leave("of a program")
            }
        } catch {
            throw backup.failure(error)
        }
        progress.end()
        let mark = String(plan.mark, radix: 16)
        let start =
            isKeyValue
            ? "raft serve --id \(id) --cluster \(cluster) --data \(data) \(MembersArgument.listenOptions(members.address(of: NodeID(id)))) …"
            : "it holds a program's own state machine, so run that program on \(data)"
        try Console.out(
            """
            node \(id) of cluster \(cluster) is restored in \(data), through entry \(plan.source.last) (\(plan.source.byteCount) bytes)
            cluster generation id \(mark), which must be the same on each member: \(members)
            it supersedes \(plan.configuration.successionText)\(permissions)
            When all members are restored, start this one: \(start)

            """, orExitWith: .unwritten)
        warn(of: backup, zoneCount: plan.source.configuration.policy.durableZones)
    }

    private func restore(_ backup: HostBackup, from file: BackupFile, on hosts: ClusterConfiguration) throws {
        let restore = HostRestore(
            backup, cluster: cluster, hosts: hosts, attempt: attempt,
            generation.succession(supersedesSource: supersede, isDrill: drill, isKeyValue: false))
        var generator = SystemRandomNumberGenerator()
        let count: Int
        do { count = try restore.apply(for: NodeID(id), into: data, using: &generator) } catch {
            throw file.failure(error)
        }
        let fate =
            restore.generation.superseded.isEmpty
            ? "it supersedes no generation: old hosts are ignored, and keep serving if they run"
            : "superseded hosts stop when they meet the new ones; fence those that cannot reach them"
        try Console.out(
            """
            host \(id) of cluster \(cluster) is restored in \(data), with \(count) of \(backup.groups.count) groups
            cluster generation id \(String(restore.generation.id, radix: 16)), which must be the same on each host: \(hosts)
            \(fate)
            When all hosts are restored, run your program on \(data), with these hosts

            """, orExitWith: .unwritten)
        let zoneCounts = backup.groups.map { $0.snapshot.manifest.configuration.policy.durableZones }
        warn(of: file, zoneCount: zoneCounts.max() ?? 1)
    }
}
