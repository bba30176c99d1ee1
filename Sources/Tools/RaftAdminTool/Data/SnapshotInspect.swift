internal import RaftApplication
internal import RaftKeyValueModel
internal import RaftPlatform
internal import RaftStorage

struct SnapshotInspect<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "inspect",
            abstract: "Show what a backup or the snapshots of a node hold, and whether they are undamaged.",
            discussion: """
                With FILE, reads all of it, verifies its checksums, and counts its keys if it is a backup of the server, or lists its groups if it is one of hosts. With --data, lists the snapshots in a \
                data directory; the node may be running.

                Changes nothing. The exit code is 1 if something is damaged, or if FILE is from a witness and so is no backup.

                \(Failure.exitCodeHelp)
                """)
    }

    @Argument(help: "A backup, or a snapshot file from a data directory; - for standard input. It may be compressed.")
    var file: String?

    @Option(help: ArgumentHelp("A node's data directory.", valueName: "dir"))
    var data: String?

    @Flag(help: "With --data: also read all snapshots completely and verify their checksums.")
    var verify = false

    @Flag(
        help:
            "With FILE: print only the state of a Codable program, as JSON. A Date is seconds since 2001. The state of hosts is an object of groups."
    )
    var state = false

    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func validate() throws {
        guard (file == nil) != (data == nil) else {
            throw ValidationError("name either a file or, with --data, a node's data directory")
        }
        if state, file == nil { throw ValidationError("--state needs a file; `raft snapshot save` fetches one") }
    }

    func run() throws {
        if let file { try state ? showState(file) : show(file) } else if let data { try list(data) }
    }

    // MARK: One file

    private func show(_ file: String) throws {
        let backup = try BackupFile(file)
        let revoked = JSON.Field("revokedCertificates", .number(UInt64(try backup.revokedCount())))
        if let hosts = try backup.ofHosts() { return try show(hosts, of: file, named: backup.name, revoked) }
        let manifest: SnapshotManifest
        let label: BackupLabel?
        var summary: (any StateSummary)?
        do throws(RaftError) {
            let snapshot = try SavedSnapshot(backup.path)
            (manifest, label) = (snapshot.manifest, snapshot.label)
            let progress = ProgressLine()
            if try Server.isKeyValue(snapshot.reader) {
                summary = try Server.summary(of: snapshot.reader) {
                    progress.show("read \($0) of \(manifest.byteCount) bytes")
                }
            } else {
                try snapshot.verify()
            }
            progress.end()
        } catch {
            throw backup.failure(error)
        }
        switch output {
        case .table:
            let contents = summary.map {
                [
                    ["revisions", "\($0.revisions.lowerBound) to \($0.revisions.upperBound)"],
                    ["keys", "\($0.keyCount)"], ["leases", "\($0.leaseCount)"],
                    ["bytes", "\(manifest.byteCount); \($0.byteCount) in keys and values"],
                    ["permissions", $0.permissions.state],
                ]
            }
            let table = Table(
                rows: [
                    ["date", Self.date(label?.time, of: file)], ["through", "\(manifest.last)"],
                    ["cluster", label?.cluster ?? "not recorded"],
                    ["generation", manifest.generationID.map(SafeguardView.text(ofGeneration:)) ?? "not recorded"],
                    ["members", "\(manifest.configuration)"],
                ]
                    + (contents ?? [["bytes", "\(manifest.byteCount), of a program's own state machine"]]))
            try Console.out("\(backup.name) is complete and undamaged\n" + table.text(color: false))
        case .json:
            let counts = [
                JSON.Field("keys", .number(summary.map { UInt64($0.keyCount) })),
                .init("keyValueBytes", .number(summary.map { UInt64($0.byteCount) })),
                .init("leases", .number(summary.map { UInt64($0.leaseCount) })),
                .init("date", .string((label?.time).map(UTC.text))),
                .init("firstRevision", .number(summary?.revisions.lowerBound)),
                .init("revision", .number(summary?.revisions.upperBound)),
                .init("permissions", summary.map { .object($0.permissions.stateFields) } ?? .null),
                .init("cluster", .string(label?.cluster)), revoked,
            ]
            try Console.out(JSON.object(Self.fields(file, manifest) + counts).text + "\n")
        }
    }

    private func showState(_ file: String) throws {
        let backup = try BackupFile(file)
        let hosts = try backup.ofHosts()
        let state: JSON
        do throws(RaftError) {
            if let hosts {
                state = .object(
                    try hosts.groups.map { name, snapshot throws(RaftError) in
                        JSON.Field(name, try Self.state(in: snapshot, of: "group \(MemberText.escaped(name))"))
                    })
            } else {
                state = try Self.state(in: SavedSnapshot(backup.path).reader, of: backup.name)
            }
        } catch {
            throw backup.failure(error)
        }
        try Console.out(state.text + "\n")
    }

    private static func state(in snapshot: any SnapshotReader, of name: String) throws(RaftError) -> JSON {
        func refusal(_ text: String) -> RaftError { RaftError(.invalidConfiguration, "\(name) \(text)") }
        guard snapshot.manifest.unfitnessAsBackup == nil, snapshot.manifest.byteCount > 0 else {
            throw refusal("holds no state; take the backup of a member that is no witness")
        }
        guard try !Server.isKeyValue(snapshot) else {
            throw refusal("is a backup of the key-value server; `raft kv export --backup FILE` prints its keys")
        }
        do { if let json = try ProgramState.json(of: snapshot) { return .verbatim(json) } } catch {
            throw RaftError(error, or: .storage)
        }
        throw refusal(
            "holds a state that is not Codable, or has more than 200 levels; restore it, and read the directory with the program's `replayRaftDirectory`"
        )
    }

    private func show(_ backup: HostBackup, of file: String, named name: String, _ revoked: JSON.Field) throws {
        let label = backup.file.label
        let generation = String(backup.file.manifest.bootstrap ?? 0, radix: 16)
        guard output == .table else {
            let groups = backup.groups.map {
                JSON.object([.init("name", .string($0.name))] + Self.fields(file, $0.snapshot.manifest).dropFirst())
            }
            let all = JSON.object([
                .init("file", .string(file)), .init("date", .string((label?.time).map(UTC.text))),
                .init("generation", .string(generation)), .init("groups", .array(groups)),
                .init("deleted", .array(backup.deleted.map { .string($0) })), .init("cluster", .string(label?.cluster)),
                revoked,
            ])
            return try Console.out(all.text + "\n")
        }
        let head = Table(rows: [
            ["date", Self.date(label?.time, of: file)], ["cluster", label?.cluster ?? "not recorded"],
            ["generation", SafeguardView.text(ofGeneration: backup.file.manifest.bootstrap ?? 0)],
            ["groups", "\(backup.groups.count), and \(backup.deleted.count) deleted"],
        ])
        var table = Table(["GROUP", "THROUGH", "BYTES", "VOTERS"])
        for (group, snapshot) in backup.groups {
            let manifest = snapshot.manifest
            let voters = manifest.configuration.voters.map { "\($0)" }.joined(separator: ",")
            table.add(
                [MemberText.escaped(group), "\(manifest.last)", "\(manifest.byteCount)", voters].map { .init($0) })
        }
        try Console.out("\(name) is complete and undamaged\n\(head.text(color: false))\n\(table.text(color: false))")
    }

    private static func date(_ time: Int64?, of file: String) -> String {
        if let time { return UTC.text(time) }
        var status = stat()
        guard file != "-", stat(file, &status) == 0 else { return "not recorded" }
        return "not recorded; the file was last changed \(UTC.text(Int64(status.times.modified.tv_sec)))"
    }

    // MARK: A data directory

    private func list(_ data: String) throws {
        let found: [(path: String, manifest: Result<SnapshotManifest, RaftError>)]
        do throws(RaftError) {
            found = try SnapshotDirectory.inspect(data, verifies: verify)
        } catch {
            throw Failure(error)
        }
        switch output {
        case .table where found.isEmpty: try Console.out("no snapshots\n")
        case .table: try Console.out(Self.table(found).text(color: Console.usesColor))
        case .json: try Console.out(JSON.array(found.map { Self.json($0.path, $0.manifest) }).text + "\n")
        }
        let damaged = found.compactMap { $0.manifest.failure?.message }
        guard damaged.isEmpty else { throw Failure(.refused, damaged.joined(separator: "\n")) }
    }

    /// The undamaged snapshots.
    static func table(_ found: [(path: String, manifest: Result<SnapshotManifest, RaftError>)]) -> Table {
        var table = Table(["THROUGH", "BYTES", "MEMBERS", "FILE"])
        for (path, manifest) in found {
            guard let manifest = try? manifest.get() else { continue }
            let members = manifest.configuration.members.map { "\($0.id)" }.joined(separator: ", ")
            table.add(["\(manifest.last)", "\(manifest.byteCount)", members, path].map { .init($0) })
        }
        return table
    }

    static func json(_ path: String, _ manifest: Result<SnapshotManifest, RaftError>) -> JSON {
        switch manifest {
        case .failure(let error): .object([.init("file", .string(path)), .init("damage", .string(error.message))])
        case .success(let manifest): .object(fields(path, manifest))
        }
    }

    private static func fields(_ path: String, _ manifest: SnapshotManifest) -> [JSON.Field] {
        let configuration = manifest.configuration
        return [.init("file", .string(path))]
            + SnapshotSummary(id: manifest.id, last: manifest.last, byteCount: manifest.byteCount).fields + [
                .init(
                    "members",
                    .array(
                        configuration.members.map {
                            .object([
                                .init("id", .number($0.id.rawValue)), .init("address", .string($0.address)),
                                .init("voter", .bool(configuration.isVoter($0.id))),
                                .init("incarnation", .string($0.incarnation.map { "\($0)" })),
                                .init("preference", .string($0.preference.word)),
                                .init("promotedWhenReady", .bool($0.isPromotedWhenReady)),
                            ])
                        })),
                .init("leaseMilliseconds", .number(configuration.leaseWindow.map(\.milliseconds))),
                .init("generation", SafeguardView.json(ofGeneration: manifest.generationID)),
            ]
    }
}
