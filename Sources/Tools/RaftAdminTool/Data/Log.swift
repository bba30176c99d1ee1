internal import RaftStorage

struct Log<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "log", abstract: "Inspect the log of a node or host.",
            discussion: """
                These commands work on the node's data directory. "dump" and "verify" only read. "dump" also works while the node \
                runs; the others need a stopped node, which cannot start until they end.
                """,
            subcommands: [LogDump<Server>.self, LogVerify<Server>.self, LogSkip<Server>.self])
    }

}

struct LogDump<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "dump",
            abstract: "Print the entries of a log.",
            discussion: """
                The printed entries may not be committed: a log does not record its commit index, and an uncommitted entry may \
                still be replaced by another. If the log is damaged, the command prints the entries before the damage, and the \
                exit code is 1. With -o json it prints one object per line, one for each entry.

                \(Failure.exitCodeHelp)
                """)
    }

    @Option(help: ArgumentHelp("The node's data directory.", valueName: "dir")) var data: String
    @Option(help: ArgumentHelp("The group, if the directory is a host's.", valueName: "name")) var group: String?
    @Option(help: ArgumentHelp("The first entry to print. Default: the first in the log.", valueName: "index"))
    var from: UInt64?
    @Option(help: ArgumentHelp("The last entry to print. Default: the last in the log.", valueName: "index"))
    var through: UInt64?
    @Option(help: ArgumentHelp("Print only the last n entries.", valueName: "n")) var last: Int?
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func validate() throws {
        if let last, last < 1 { throw ValidationError("--last \(last): at least 1") }
        if last != nil, from != nil { throw ValidationError("--last and --from exclude each other; give one of them") }
        if let from, let through, from > through {
            throw ValidationError("--from \(from) is after --through \(through)")
        }
    }

    func run() throws {
        let server = group == nil && Server.isKeyValue(directory: data) ? Server.self : nil
        let log: OfflineLog
        do throws(RaftError) { log = try OfflineLog(unlocked: data) } catch { throw Failure(error) }
        defer { log.close() }
        var replica: OfflineReplica?
        do throws(RaftError) {
            if let group {
                replica = try log.replica(of: group)
            } else {
                try log.identity.checkIsOfNode(log.path, advice: "Name one with --group; `raft log verify` lists them.")
            }
        } catch {
            throw Failure(error)
        }
        let entries: any LogStore = replica ?? log
        let (purged, newest) = (replica?.recovered.purged ?? log.purged, replica?.recovered.last ?? log.last)
        let end = min(LogIndex(through ?? .max), newest.index)
        var next = max(LogIndex(from ?? 0), purged.index.next)
        if let last { next = max(next, LogIndex(end.rawValue - min(end.rawValue, UInt64(last)) + 1)) }
        if let from, LogIndex(from) < next, last == nil {
            Console.error(
                "entries \(from) through \(purged.index) were deleted from the log: a snapshot contains their effect"
            )
        }
        let table = EntryTable(last: newest)
        if output == .table { try Console.out(table.header) }
        while next <= end {
            let batch: EntryBatch
            do {
                batch = try entries.read(from: next, through: end, maximumBytes: 1 << 20)
            } catch {
                throw Failure(RaftError(error, or: .storage))
            }
            let views = (0..<batch.count).map { EntryView(batch[$0], server: server) }
            try Console.out(
                views.map { output == .table ? table.row($0) : $0.json.text + "\n" }.joined())
            next = batch.lastIndex.next
        }
        if let damage = replica?.damage ?? log.damage { throw Failure(damage) }
    }
}

struct LogVerify<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "verify",
            abstract: "Verify the checksums of everything in a data directory.",
            discussion: """
                Checks the term and vote, the information about other members, the snapshots, the whole log and the \
                key-value state; on a host, also each group. If anything is damaged, the command says what to do, and the exit code is 1. Traces of a \
                crash that the next start repairs are not reported as damage.

                \(Failure.exitCodeHelp)
                """)
    }

    @Option(help: ArgumentHelp("The node's data directory.", valueName: "dir")) var data: String
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func run() throws {
        let progress = ProgressLine()
        var check: DirectoryCheck
        var refusal: Failure?
        do throws(RaftError) {
            check = try DirectoryCheck(data) { progress.show("read entry \($0) of \($1)") }
            try check.add("state", in: data) { path in
                do throws(Failure) { return try Server.inspectState(in: path) } catch { refusal = error }
                return nil
            }
        } catch {
            throw Failure(error)
        }
        progress.end()
        if let refusal { throw refusal }
        switch output {
        case .table: try Console.out(Self.text(check, color: Console.usesColor))
        case .json: try Console.out(Self.json(check).text + "\n")
        }
        let damaged = check.findings.filter { $0.state == .damaged }
        guard damaged.isEmpty else {
            throw Failure(.refused, "\(damaged.count) of \(check.findings.count) parts are damaged")
        }
    }

    static func text(_ check: DirectoryCheck, color: Bool) -> String {
        var table = Table(["PART", "STATE", "WHAT"])
        for finding in check.findings {
            table.add([
                .init(finding.part),
                .init(finding.state.rawValue, finding.state == .damaged ? .red : .plain), .init(finding.text),
            ])
        }
        return
            "node \(check.identity.node) of cluster \(check.identity.cluster), incarnation \(check.identity.incarnation)\n"
            + table.text(color: color)
    }

    static func json(_ check: DirectoryCheck) -> JSON {
        .object([
            .init("node", .number(check.identity.node.rawValue)), .init("cluster", .string(check.identity.cluster)),
            .init("incarnation", .string("\(check.identity.incarnation)")), .init("whole", .bool(check.isWhole)),
            .init(
                "parts",
                .array(
                    check.findings.map {
                        .object([
                            .init("part", .string($0.part)), .init("path", .string($0.path)),
                            .init("state", .string($0.state.rawValue)), .init("text", .string($0.text)),
                        ])
                    })),
        ])
    }
}
