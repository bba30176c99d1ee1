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
            Keys are written in byte order. They are read in parts, and each part is linearizable by itself, so the export \
            may mix older and newer keys if they change meanwhile. With --revision or --backup, all keys are of one \
            revision. The lines name the keys' leases. To bring back what revision 4711 deleted:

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
        let exported: Int? = try await options.withClient(.client) { client, _ in
            var rest = range
            var count = 0
            while true {
                let page = try await page(of: rest, client)
                let lines = page.entries.map { KeyLines.text($0) }
                guard try Console.outPart(lines.joined()) else { return nil }
                count += page.entries.count
                guard page.hasMore, let last = page.entries.last else { return count }
                rest.from = last.key + [0]
            }
        }
        if let exported { report(exported, of: past.revision) }
    }

    private func page(of range: KeyRange, _ client: KeyValueClient) async throws -> KeyValuePage {
        guard let revision = past.revision else { return try await client.range(from: range.from, upTo: range.upTo) }
        do throws(RaftClientError) {
            let result = try await client.query(KeyQuery(range, revision: revision))
            return KeyValuePage(entries: result.entries, hasMore: result.hasMore)
        } catch {
            guard error.code == .compacted else { throw error }
            throw Failure(.refused, "\(error.message). A backup may still have that revision: add --backup FILE")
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
