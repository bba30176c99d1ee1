import Raft
import RaftStorage
import RaftTransport

// One type for each public protocol of the released version, with the members that were required then. A requirement that
// is added to a protocol must have a default implementation, or these stop compiling.

final class AnActivated: Activated {
    func activate() {}
}

final class ALoop: Loop {
    func post(_ unit: any Activated) {}
    func after(_ delay: Duration, _ unit: any Activated) {}
    var now: Instant { .zero }
    func enqueue(_ job: consuming ExecutorJob) {}
}

final class ALogStore: LogStore {
    func open() throws -> RecoveredLog { given(RecoveredLog.self) }
    func write(_ operations: [LogOperation]) throws {}
    var shortage: RaftError? { nil }
    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        given(EntryBatch.self)
    }
    func close() {}
}

final class APeerMemory: PeerMemory {
    func incarnation(of node: NodeID) -> Incarnation? { nil }
    func remember(_ incarnation: Incarnation, of node: NodeID) throws {}
}

final class ASnapshotStore: SnapshotStore {
    func open() throws -> RecoveredSnapshots { given(RecoveredSnapshots.self) }
    func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter { ASnapshotWriter() }
    func reader(of id: SnapshotID) throws -> any SnapshotReader { ASnapshotReader() }
    func setAside(_ id: SnapshotID) throws {}
    func prune(endingBefore index: LogIndex) throws {}
    func close() {}
}

final class ASnapshotWriter: SnapshotWriter {
    var byteCount: UInt64 { 0 }
    var checksum: UInt32 { 0 }
    func write(_ bytes: ArraySlice<UInt8>) throws {}
    func commit(_ manifest: SnapshotManifest) throws {}
    func abandon() {}
}

final class ASnapshotReader: SnapshotReader {
    var manifest: SnapshotManifest { given(SnapshotManifest.self) }
    func read(at offset: UInt64, maximumBytes: Int) throws -> [UInt8] { [] }
}

struct AMachine: StateMachine {
    struct Command: ReplicatedCommand {
        func encode(into bytes: inout [UInt8]) {}
        init(decoding bytes: ArraySlice<UInt8>) throws {}
    }
    struct Output: ReplicatedOutput {
        func encode(into bytes: inout [UInt8]) {}
        init(decoding bytes: ArraySlice<UInt8>) throws {}
    }
    mutating func apply(_ command: Command, at id: LogID) throws -> Output { try Output(decoding: []) }
}

/// Everything that a machine could bring along.
struct AMachineWithFiles: StateMachine {
    static let execution = StateMachineExecution.inline
    static let sessions = SessionSupport.kept
    static let makesSnapshots = true
    var lastApplied: LogID?
    mutating func open(logEnd: LogID) throws {}
    mutating func apply(_ command: AMachine.Command, at id: LogID) throws -> Int { 0 }
    mutating func apply(_ batch: CommandBatch<AMachine.Command>, into outputs: inout [Int]) throws {}
    mutating func keptSessions() throws -> [SessionRecord] { [] }
    mutating func apply(
        _ batch: CommandBatch<AMachine.Command>, into outputs: inout [Int], keeping changes: ([Int]) -> [SessionRecord]
    ) throws {}
    mutating func restore(_ contents: inout SnapshotContents, through last: LogID, sessions: [SessionRecord]) throws {}
    mutating func snapshot() throws -> StateSnapshot { StateSnapshot { _ in } }
    mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {}
    mutating func close() throws {}
}

final class ATransport: Transport {
    func start(_ receiver: any PeerReceiver) throws {}
    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink { APeerLink() }
    func stop() {}
}

final class APeerLink: PeerLink {
    func send(_ request: PeerRequest) {}
    func close() {}
}

final class APeerLinkObserver: PeerLinkObserver {
    func linkOpened(_ incarnation: Incarnation) {}
    func linkReceived(_ reply: PeerReply) {}
    func linkClosed(_ reason: LinkFailure) {}
}

final class APeerReceiver: PeerReceiver {
    var hello: Hello { given(Hello.self) }
    func admit(_ hello: Hello) -> Admission { .accepted }
    func receive(_ request: PeerRequest, reply: any ReplyPath) {}
}

final class AReplyPath: ReplyPath {
    func send(_ reply: PeerReply) {}
}

struct AFileSystem: FileSystem {
    func kind(of path: String) throws(RaftError) -> FileKind? { nil }
    func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any RaftStorage.FileHandle { AFileHandle() }
    func rename(_ path: String, to newPath: String) throws(RaftError) {}
    func remove(_ path: String) throws(RaftError) {}
    func list(_ directory: String) throws(RaftError) -> [String] { [] }
    func makeDirectory(_ path: String) throws(RaftError) {}
    func syncDirectory(_ path: String) throws(RaftError) {}
    var processID: Int { 0 }
}

final class AFileHandle: RaftStorage.FileHandle {
    var path: String { "" }
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int { 0 }
    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError) {}
    func size() throws(RaftError) -> Int { 0 }
    func sync() throws(RaftError) {}
    func tryLock() throws(RaftError) -> Bool { true }
    func close() {}
}

final class AnRPCStreamHandler: RPCStreamHandler {
    func streamReceived(_ message: [UInt8], on stream: RPCStream) {}
    func streamFinished(_ stream: RPCStream) {}
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) {}
}
