internal import RaftGroups
internal import RaftStorage

struct SnapshotRestore<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "restore",
            abstract: "Create a new cluster from a saved snapshot, one member at a time.",
            discussion: """
                Say what the restore is for: --supersede replaces the original cluster, and --drill leaves it alone.

                Run this once for each member, with the same file, name, members and options. Then start each member with `raft \
                serve`, without --bootstrap and --join, or with the program whose state it is. They begin once all of them run. \
                The new cluster has the state and client sessions of the file, the members of the list, and its own \
                generation. Members of different generations refuse each other, and of two restores that meet, the earlier \
                one stops. Revisions, sessions and leases that clients got from the original cluster after the file was saved \
                are invalid in the new one.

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

    @Flag(
        help:
            "Replace the original cluster: its members, and those of earlier restores, stop when they meet the new one."
    )
    var supersede = false

    @Flag(help: "Restore for practice or to read the data: the new cluster stops nobody, and makes no regular backups.")
    var drill = false

    @Option(help: ArgumentHelp("Accept a backup of this cluster, although --cluster names another.", valueName: "name"))
    var fromCluster: String?

    @Option(
        help: ArgumentHelp(
            "Accept this number of hosts in --members, although the groups of the backup have more voters.",
            valueName: "n"))
    var hostCount: Int?

    @Option(
        help: ArgumentHelp(
            "Another number gives the new cluster other log indexes than a restore with the same file and members. The same on each member.",
            valueName: "n"))
    var attempt: UInt64 = 1

    @OptionGroup var generation: SuccessionOptions

    func validate() throws {
        if id == 0 { throw ValidationError("--id 0; ids begin at 1") }
        if attempt == 0 { throw ValidationError("--attempt 0; attempts begin at 1") }
        if drill, supersede || !generation.supersedeGeneration.isEmpty {
            throw ValidationError("--drill stops no generation; leave out --drill, or the options that supersede")
        }
        guard drill || supersede else {
            throw ValidationError(
                "say what this restore is for: --supersede replaces the original cluster, whose members then stop; --drill is for practice or to read the data, and stops nobody"
            )
        }
    }

    /// A drill replaces nothing, so it may have any name.
    private func checkCluster(of backup: BackupFile) throws(Failure) {
        guard let label = try? SavedSnapshot(backup.path).label, let name = label.cluster else { return }
        guard label.isForeign(to: fromCluster ?? cluster), !drill || fromCluster != nil else { return }
        throw Failure(
            .refused,
            "\(backup.name) is a backup of cluster \(name), not \(fromCluster ?? cluster). Nothing was written. If it is the right file, give --from-cluster \(name)"
        )
    }

    /// A drill does not know the cluster that it came from, which would then run on beside the restored one.
    private func checkOriginalIsKnown(to backup: BackupFile) throws(Failure) {
        guard supersede, generation.supersedeGeneration.isEmpty,
            let source = try? SavedSnapshot(backup.path).manifest.bootstrap, Succession.isDrill(source)
        else { return }
        throw Failure(
            .refused,
            "\(backup.name) is a backup of a drill, so --supersede would not stop the original cluster. Nothing was written. Add --supersede-generation with the original's id, which `raft status` or `raft snapshot inspect` of its backup shows. Or stop the original for good, and give \(String(source, radix: 16))"
        )
    }

    /// Hosts that are each restored alone would be so many services.
    private func checkCount(of hosts: ClusterConfiguration, for backup: HostBackup) throws(Failure) {
        let count = hosts.voters.count
        if let hostCount, hostCount != count {
            throw Failure(.usage, "--host-count \(hostCount), but --members names \(count); correct one of them")
        }
        guard count < backup.maximumVoterCount, hostCount == nil, !drill else { return }
        throw Failure(
            .refused,
            "--members names \(count) of the \(backup.maximumVoterCount) hosts that a group of this backup needs. Nothing was written. Name all new hosts, with the same list on each; to begin with fewer, give --host-count \(count)"
        )
    }

    private func warn(of backup: BackupFile) {
        if (try? SavedSnapshot(backup.path).revocations())?.isEmpty == true {
            Console.error(
                "\(backup.name) holds no revocations. If you have revoked certificates, run `raft cert revoke --context .` with the newest crl.pem before clients connect"
            )
        }
    }

    private static func note(isPending: Bool) -> String {
        isPending ? "\nthe id changes once, when all of them run" : ""
    }

    func run() throws {
        let members = try MembersArgument.parse(members)
        guard members.contains(NodeID(id)) else {
            throw Failure(.usage, "--members does not name node \(id), which is this node; it names \(members)")
        }
        let backup = try BackupFile(file, besides: data)
        try checkCluster(of: backup)
        try checkOriginalIsKnown(to: backup)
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
                succession: generation.succession(supersedesSource: supersede, isDrill: drill, isKeyValue: isKeyValue)
                    .now(),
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
            cluster generation id \(mark), which must be the same on each member: \(members)\(Self.note(isPending: plan.configuration.generation().isPending))
            it supersedes \(plan.configuration.successionText)\(permissions)
            When all members are restored, start this one: \(start)

            """, orExitWith: .unwritten)
        warn(of: backup)
    }

    private func restore(_ backup: HostBackup, from file: BackupFile, on hosts: ClusterConfiguration) throws {
        try checkCount(of: hosts, for: backup)
        let restore = HostRestore(
            backup, cluster: cluster, hosts: hosts, attempt: attempt,
            generation.succession(supersedesSource: supersede, isDrill: drill, isKeyValue: false).now())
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
            cluster generation id \(String(restore.generation.id, radix: 16)), which must be the same on each host: \(hosts)\(Self.note(isPending: restore.generation.isPending))
            \(fate)
            When all hosts are restored, run your program on \(data), with these hosts

            """, orExitWith: .unwritten)
        warn(of: file)
    }
}
