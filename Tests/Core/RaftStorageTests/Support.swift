import Raft
import RaftStorage
import TestSupport
import Testing

@testable import RaftSimulation

/// Keeps posted work until the test runs it.
final class HeldLoop: Loop, @unchecked Sendable {
    // @unchecked: used only by the thread of one test.
    private var units: [any Activated] = []
    var now: Instant { .zero }
    func post(_ unit: any Activated) { units.append(unit) }
    func after(_ delay: Duration, _ unit: any Activated) { units.append(unit) }
    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        job.runSynchronously(on: asUnownedSerialExecutor())
    }

    func run() {
        let waiting = units
        units = []
        for unit in waiting { unit.activate() }
    }
}

let directoryPath = "/data"
let firstSegment = "/data/log/0000000000000001.segment"
let secondSegment = "/data/log/0000000000000002.segment"

/// Entries of one term with payloads of these sizes. None of their bytes is zero: a sector of zeros in a payload would
/// make some torn writes look like damage, which prevents the start.
func entries(_ first: LogIndex, term: Term, sizes: [Int], kind: EntryKind = .command) -> EntryBatch {
    var builder = EntryBatch.Builder(first: first, term: term)
    for (position, size) in sizes.enumerated() {
        let index = first.advanced(by: position)
        let byte = UInt8(truncatingIfNeeded: index.rawValue &* 7 &+ term.rawValue &* 31) | 1
        builder.append(kind, [UInt8](repeating: byte, count: size))
    }
    return builder.finish()!
}

func openDirectory(
    _ fileSystem: some StorageFileSystem, _ path: String = directoryPath, cluster: String = "test", node: NodeID = 1,
    mode: DataDirectory.Mode = .create, seed: UInt64 = 1
) throws(RaftError) -> DataDirectory {
    var generator = SeededGenerator(seed: seed)
    return try DataDirectory.open(
        path, cluster: cluster, node: node, mode: mode, fileSystem: fileSystem, using: &generator)
}

/// An open log with its data directory.
struct OpenLog {
    let directory: DataDirectory
    let log: SegmentedLog
    let recovered: RecoveredLog

    init(
        _ fileSystem: some StorageFileSystem, _ path: String = directoryPath, segmentBytes: Int = 4096,
        preparation: (any Loop)? = nil
    ) throws {
        directory = try openDirectory(fileSystem, path)
        do {
            log = try SegmentedLog(directory: directory, segmentBytes: segmentBytes, preparation: preparation)
            recovered = try log.open()
        } catch {
            directory.close()
            throw error
        }
    }

    func close() {
        log.close()
        directory.close()
    }

    /// Every entry through `last`, read in parts of at most `maximumBytes`.
    func all(through last: LogIndex, maximumBytes: Int = 1 << 20) throws -> [HeldEntry] {
        var all: [HeldEntry] = []
        while LogIndex(UInt64(all.count)) < last {
            let batch = try log.read(
                from: LogIndex(UInt64(all.count) + 1), through: last, maximumBytes: maximumBytes)
            all += batch.entries
        }
        return all
    }
}

/// The expected contents of a log store that has purged nothing.
struct Model: Equatable {
    private var expected = ExpectedStore(path: directoryPath)

    init() {}
    private init(_ expected: ExpectedStore) { self.expected = expected }
    init(hardState: HardState = HardState(), entries: [HeldEntry]) {
        expected.hardState = hardState
        expected.entries = entries
    }

    static func == (a: Model, b: Model) -> Bool { a.hardState == b.hardState && a.entries == b.entries }

    var hardState: HardState { expected.hardState }
    var entries: [HeldEntry] { expected.entries }
    var last: LogID { expected.last }
    var termStarts: [LogID] { ExpectedStore.termStarts(entries[...]) }
    var configurations: [LogID] { entries.filter { $0.kind == .configuration }.map(\.id) }

    mutating func perform(_ operation: LogOperation) { expected.perform(operation) }

    /// Every state that a crash during a write of `operations` may leave: the state after each prefix, entry by entry.
    func statesDuring(_ operations: [LogOperation]) -> [Model] { expected.states(during: operations).map(Model.init) }

    func expectHeld(by store: OpenLog, recovered: Bool = true) throws {
        if recovered {
            #expect(store.recovered.hardState == hardState)
            #expect(store.recovered.last == last)
            #expect(store.recovered.termStarts == termStarts)
            #expect(store.recovered.configurations.map(\.id) == configurations)
        }
        #expect(try store.all(through: last.index) == entries)
    }
}

/// Forwards everything to another file system. Tests override parts of it.
class ForwardingFileSystem: StorageFileSystem, @unchecked Sendable {
    // @unchecked: state added by a test must guard itself.
    private let base: SimulatedFileSystem
    init(_ base: SimulatedFileSystem) { self.base = base }

    func kind(of path: String) throws(RaftError) -> FileKind? { try base.kind(of: path) }
    func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile { try base.open(path, mode) }
    func rename(_ path: String, to newPath: String) throws(RaftError) { try base.rename(path, to: newPath) }
    func remove(_ path: String) throws(RaftError) { try base.remove(path) }
    func list(_ directory: String) throws(RaftError) -> [String] { try base.list(directory) }
    func makeDirectory(_ path: String) throws(RaftError) { try base.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(RaftError) { try base.syncDirectory(path) }
    var processID: Int { base.processID }
}

/// The size of a frame with this payload in a segment.
func frameSize(_ payload: Int) -> Int { 72 + (payload + 7) / 8 * 8 + 8 }

/// The error that `body` throws. Also checks its code.
func error(_ code: RaftError.Code, from body: () throws -> Void) -> RaftError? {
    let error = #expect(throws: RaftError.self, performing: body)
    #expect(error?.code == code, "\(error?.message ?? "no error")")
    return error
}

extension SnapshotDirectory {
    @discardableResult
    func add(through last: LogID, number: UInt64 = 1, state: [UInt8] = .init(repeating: 7, count: 100)) throws
        -> SnapshotManifest
    {
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: number), last: last, configuration: threeVoters,
            configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: UInt64(state.count),
            checksum: SnapshotChecksum.of(state[...]))
        let writer = try begin(.own)
        try writer.write(state[...])
        try writer.commit(manifest)
        return manifest
    }
}

let threeVoters = try! ClusterConfiguration(voters: [1, 2, 3].map { .init(id: NodeID($0), address: "host\($0):1") })

extension SimulatedFileSystem {
    /// Flips a bit in the payload of an entry.
    func damage(_ entry: EntryBatch, in directory: String = directoryPath) throws {
        let places = snapshot().filter { $0.key.hasPrefix(directory + "/log/") }.compactMap { path, bytes in
            bytes.firstRange(of: entry.bytes).map { (path, $0.upperBound - 1) }
        }
        let (path, offset) = try #require(places.first)
        damage(path, at: offset)
    }

    func snapshotFile(in directory: String = directoryPath) throws -> String {
        try #require(snapshot().keys.first { $0.hasPrefix(directory) && $0.hasSuffix(".snapshot") })
    }
}
