internal import NIOCore
internal import Raft
internal import RaftKeyValueModel

@testable internal import RaftEtcd
@testable internal import RaftKeyValue
@testable internal import RaftTransport

/// Formats that are nested in other messages, which a mutation of those rarely reaches.
enum PartTargets {
    static let all: [Target] = [
        Target(name: "parts", readers: [command, previous, report, refusal, trace, superseded, zstandard, gzip])
    ]

    /// The commands that only servers make. The store has its own reader, which must agree with the public one.
    private static let command = Reader(exampleCommands.map { written(KeyValueCommand($0).encode) }) { input in
        _ = input.withUnsafeBytes { StoreCommand.likelyKey(in: $0).count }
        let logged = try? LoggedCommand(decoding: input[...])
        let command = try roundTrip(
            "command", input, { try KeyValueCommand(decoding: $0[...]) }, { written($0.encode) })
        switch logged {
        case .put(_, let key, let value)?:
            require(command == .put(key: Array(input[key]), value: Array(input[value])), "\(command) is another put")
        case .other(let other)?: require(other == StoreCommand(command), "\(command) is \(other) to the store")
        case nil: require(false, "the store refuses \(command)")
        }
    }

    private static let exampleCommands: [StoreCommand] = [
        .put(key: [1], value: [2]), .request(.user("a"), .compareAndSwap(key: [1], expectation: .absent, value: [2])),
        .changeAccess(.grantRole(user: "a", "r")), .raiseRevision(9), .refuse("no"),
        .checkpointLeases(LeaseCheckpoint(at: 9, idleMilliseconds: [4: 500])),
        .setQuota(MemberQuota(member: 1, byteCount: 9, historyBytes: 5)),
    ]

    private static let previous = Reader(
        [
            [
                PreviousEntry(
                    position: ChangePosition(revision: 9, ordinal: 1),
                    entry: KeyValue(key: [1], value: [2, 3], revision: 7, created: 5, version: 2, lease: 4))
            ]
        ], decode: { try PreviousEntry.all(decoding: $0[...]) }, encode: { $0.flatMap { written($0.encode) } })

    private static let report = Reader(
        [AccessReport(ClientTargets.rules) { _ in [.bytes: 3] }], decode: { try AccessReport(decoding: $0[...]) },
        encode: { $0.encoded() })

    private static let refusal = Reader(texts: RefusalReason.noLease(4).encoded, "permission denied: a") { text in
        require(RefusalReason(decoding: text).encoded == text, "\(text) is read as \(RefusalReason(decoding: text))")
    }

    private static let trace = Reader(
        [(request: [8, 1], span: TraceContext(trace: TraceID(high: 1, low: 2), span: 3, state: "a=b"))],
        decode: { try accepted(TraceField.split($0)) }, encode: { TraceField.adding($0.span, to: $0.request) })

    /// The details of a refused hello, in both versions of the wire.
    private static let superseded = Reader([
        HelloRefusal.successor(ClusterGeneration(id: 5, attempt: 2, superseded: [5, 6])).encoded
    ]) {
        input in
        _ = ClusterGeneration(decoding: input)
        let read = try accepted(HelloRefusal(decoding: input))
        require(HelloRefusal(decoding: read.encoded) == read, "read as \(read)")
    }

    /// An append whose entries are compressed, if the system has the library.
    private static let zstandard = Reader([compressedAppend]) { input in
        try roundTrip("request", input, { try PeerCodec.decodeRequest($0) }, { PeerCodec.encode($0) })
    }

    private static var compressedAppend: [UInt8] {
        let append = AppendRequest(
            term: 5, leader: 2, stream: StreamID(rawValue: 9), sequence: 1, previous: LogID(term: 2, index: 4),
            leaderCommit: 2, entries: [StorageTargets.batch(5, term: 2, count: 9)])
        return PeerCodec.encode(.append(append)) { Zstandard.shared?.compressed($0) }
    }

    /// "aaaaaaaa" in gzip, behind its head.
    private static let compressedMessage: [UInt8] = [
        1, 0, 0, 0, 23, 31, 139, 8, 0, 0, 0, 0, 0, 2, 3, 75, 76, 132, 0, 0, 70, 128, 132, 191, 8, 0, 0, 0,
    ]

    /// The body of a gRPC call.
    private static let gzip = Reader([Gzip.shared == nil ? [0, 0, 0, 0, 1, 7] : compressedMessage]) { input in
        var (reader, bytes) = (MessageReader(maximumBytes: 4096), ByteBuffer(bytes: input))
        reader.gzip = Gzip.shared
        reader.append(&bytes)
        while let message = try reader.next() { require(message.count <= 4096, "a message has \(message.count) bytes") }
    }
}
