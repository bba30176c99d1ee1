internal import ArgumentParser
internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftStorage
internal import RaftTransport

struct KeyExport: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Write keys to standard output, one per line, also from a past revision or a backup.",
        discussion: """
            Keys are written in byte order, and are all of one revision. The lines name the keys' leases. \
            To bring back what revision 4711 deleted:

              raft kv export app/ --revision 4710 > keys
              raft kv import - --if-absent --keep-leases < keys

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "Export only keys that begin with this prefix.") var prefix: String?
    @OptionGroup var past: PastOption
    @Option(
        help: ArgumentHelp(
            "Read this backup, which may be compressed, instead of a cluster; - for standard input. --revision then reads the history in the backup.",
            valueName: "file"))
    var backup: String?
    @OptionGroup var options: ClientOptions

    private var range: KeyRange { KeyRange(prefix: prefix.map { ByteText.bytes(ofArgument: $0) } ?? []) }

    func run() async throws {
        if let backup { try export(BackupFile(backup)) } else { try await exportCluster() }
    }

    private func exportCluster() async throws {
        try await options.withClient(.client) { client, _ in
            var pages = KeyPages(KeyQuery(range, revision: past.revision), .linearizable, from: client)
            var count = 0
            while let entries = try await next(of: &pages) {
                guard try Console.outPart(entries.map { KeyLines.text($0) }.joined()) else { return }
                count += entries.count
            }
            report(count, of: past.revision)
        }
    }

    /// What has been written cannot be taken back, so an export does not begin again after a compaction.
    private func next(of pages: inout KeyPages) async throws -> [KeyValue]? {
        do throws(RaftClientError) { return try await pages.next() } catch {
            guard error.code == .compacted else { throw error }
            guard let revision = pages.revision else {
                throw Failure(.refused, "\(error.message). A backup may still have that revision: add --backup FILE")
            }
            throw Failure(
                .refused,
                "the export is incomplete, because revision \(revision) was compacted meanwhile; repeat it, or run `raft snapshot save FILE` and add --backup FILE"
            )
        }
    }

    private struct ClosedOutput: Error {}

    private func export(_ file: BackupFile) throws {
        var (lines, count) = ([UInt8](), 0)
        func flush() throws {
            guard try Console.outPart(lines) else { throw ClosedOutput() }
            lines.removeAll(keepingCapacity: true)
        }
        do {
            let snapshot = try SavedSnapshot(file.path).reader
            guard try KeyValueData.isKeyValue(snapshot) else {
                throw Failure(.refused, "\(file.name) holds a program's own state machine, which has no keys to export")
            }
            let keys = try SnapshotKeys(of: snapshot, in: range, revision: past.revision)
            try keys.read { entry in
                lines += KeyLines.text(entry).utf8
                count += 1
                if lines.count >= 1 << 16 { try flush() }
            }
            try flush()
            report(count, of: keys.revision)
        } catch let error as RaftError {
            throw file.failure(error)
        } catch is ClosedOutput {}
    }

    private func report(_ count: Int, of revision: UInt64?) {
        Console.error("exported \(count) keys" + (revision.map { " of revision \($0)" } ?? ""), prefix: "")
    }
}
