package import Raft

/// What a host remembers of a group of which it has no replica any more.
package enum Tombstone: UInt8, Sendable {
    /// The group continues on other hosts.
    case left = 1
    case deleted = 2
}

/// Everything about one replica except its entries.
package struct ReplicaHeader: Sendable {
    package let name: String
    /// The group's first configuration; nil for a replica that has joined later.
    package let founding: ClusterConfiguration?
    var hardState = HardState()
    var purged = LogID.zero
    package internal(set) var last = LogID.zero
    var termStarts: [LogID] = []
    package internal(set) var configurations: [(id: LogID, payload: [UInt8])] = []
    package internal(set) var peers: [NodeID: Incarnation] = [:]

    func recovered(as replica: Incarnation) -> RecoveredLog {
        RecoveredLog(
            hardState: hardState, purged: purged, termStarts: termStarts, last: last, configurations: configurations,
            incarnation: replica)
    }
}

/// One entry of a ``SharedLog``. Its payload is a kind, the incarnation of the replica, and the fields below.
///
/// The kind is a u8, and the incarnation a u64. The kinds are 1 header, 2 term and vote, 3 truncate, 4 append, 5 purge,
/// 6 reset, 7 peer, 8 copy, 9 tombstone and 10 note.
///
/// If a group has two replicas in the log, the one whose entries begin later has replaced the other in a recovery.
struct SharedRecord: Sendable {
    enum Content: Sendable {
        /// Begins a replica, or repeats its state so that earlier records can go.
        indirect case header(ReplicaHeader)
        case operation(LogOperation)
        case peer(NodeID, Incarnation)
        /// Entries that the replica has, written again for the same reason.
        case copy(EntryBatch)
        /// Ends the replica, if there is one.
        indirect case tombstone(String, Tombstone)
        /// What the host itself remembers under a key. Without bytes, it removes the key.
        indirect case note(String, [UInt8])
    }
    enum Kind: UInt8 {
        case header = 1
        case hardState, truncate, append, purge, reset, peer, copy, tombstone, note
    }

    let replica: Incarnation
    var content: Content

    var entries: EntryBatch? {
        switch content {
        case .operation(.append(let batch)), .copy(let batch): batch
        default: nil
        }
    }

    var freesEntries: Bool {
        switch content {
        case .operation(.purge), .operation(.reset), .operation(.truncate), .tombstone: true
        default: false
        }
    }

    func encode(into bytes: inout [UInt8]) {
        func begin(_ kind: Kind) {
            bytes.append(kind.rawValue)
            bytes.put(replica.rawValue)
        }
        switch content {
        case .operation(.append(let batch)), .copy(let batch):
            if case .copy = content { begin(.copy) } else { begin(.append) }
            batch.append(to: &bytes)
        case .operation(.hardState(let state)):
            begin(.hardState)
            bytes.put(state)
        case .operation(.truncate(let id)):
            begin(.truncate)
            bytes.put(id)
        case .operation(.purge(let id)):
            begin(.purge)
            bytes.put(id)
        case .operation(.reset(let id)):
            begin(.reset)
            bytes.put(id)
        case .peer(let node, let incarnation):
            begin(.peer)
            bytes.put(node.rawValue)
            bytes.put(incarnation.rawValue)
        case .tombstone(let name, let tombstone):
            begin(.tombstone)
            bytes.put(counted: Array(name.utf8))
            bytes.append(tombstone.rawValue)
        case .note(let key, let value):
            begin(.note)
            bytes.put(counted: Array(key.utf8))
            bytes.put(counted: value)
        case .header(let header):
            begin(.header)
            header.encode(into: &bytes)
        }
    }
}

extension SharedRecord {
    init(decoding payload: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(payload, of: "record of the shared log")
        let number = try rest.take(UInt8.self)
        replica = Incarnation(rawValue: try rest.take(UInt64.self))
        switch Kind(rawValue: number) {
        case .append: content = .operation(.append(try rest.takeEntries()))
        case .copy: content = .copy(try rest.takeEntries())
        case .hardState: content = .operation(.hardState(try rest.takeHardState()))
        case .truncate: content = .operation(.truncate(through: try rest.takeID()))
        case .purge: content = .operation(.purge(through: try rest.takeID()))
        case .reset: content = .operation(.reset(to: try rest.takeID()))
        case .peer:
            content = .peer(NodeID(try rest.take(UInt64.self)), Incarnation(rawValue: try rest.take(UInt64.self)))
        case .header: content = .header(try ReplicaHeader(&rest))
        case .tombstone:
            let name = String(decoding: try rest.takeCounted(), as: UTF8.self)
            guard let tombstone = Tombstone(rawValue: try rest.take(UInt8.self)) else {
                throw RaftError(.corrupt, "the tombstone of group \(name) needs a later release")
            }
            content = .tombstone(name, tombstone)
        case .note: content = .note(String(decoding: try rest.takeCounted(), as: UTF8.self), try rest.takeCounted())
        case nil: throw RaftError(.corrupt, "kind \(number) of the shared log's records needs a later release")
        }
        try rest.end()
    }
}

extension ReplicaHeader {
    fileprivate func encode(into bytes: inout [UInt8]) {
        bytes.put(counted: Array(name.utf8))
        bytes.put(counted: founding?.encoded ?? [])
        bytes.put(hardState)
        bytes.put(purged)
        bytes.put(last)
        bytes.put(UInt32(termStarts.count))
        for id in termStarts { bytes.put(id) }
        bytes.put(UInt32(configurations.count))
        for (id, payload) in configurations {
            bytes.put(id)
            bytes.put(counted: payload)
        }
        bytes.put(UInt32(peers.count))
        for (node, incarnation) in peers.sorted(by: { $0.key < $1.key }) {
            bytes.put(node.rawValue)
            bytes.put(incarnation.rawValue)
        }
    }

    fileprivate init(_ rest: inout ByteReader) throws(RaftError) {
        name = String(decoding: try rest.takeCounted(), as: UTF8.self)
        let first = try rest.takeCounted()
        founding = first.isEmpty ? nil : try ClusterConfiguration(decoding: first)
        hardState = try rest.takeHardState()
        purged = try rest.takeID()
        last = try rest.takeID()
        for _ in 0..<(try rest.take(UInt32.self)) { termStarts.append(try rest.takeID()) }
        for _ in 0..<(try rest.take(UInt32.self)) {
            configurations.append((try rest.takeID(), try rest.takeCounted()))
        }
        for _ in 0..<(try rest.take(UInt32.self)) {
            let node = NodeID(try rest.take(UInt64.self))
            peers[node] = Incarnation(rawValue: try rest.take(UInt64.self))
        }
    }
}

extension [UInt8] {
    fileprivate mutating func put(_ id: LogID) {
        put(id.index.rawValue)
        put(id.term.rawValue)
    }

    fileprivate mutating func put(_ state: HardState) {
        put(state.currentTerm.rawValue)
        put(state.votedFor?.rawValue ?? 0)
    }
}

extension ByteReader {
    fileprivate mutating func takeID() throws(RaftError) -> LogID {
        let index = LogIndex(try take(UInt64.self))
        return LogID(term: Term(try take(UInt64.self)), index: index)
    }

    fileprivate mutating func takeHardState() throws(RaftError) -> HardState {
        let (term, vote) = (try take(UInt64.self), try take(UInt64.self))
        return HardState(currentTerm: Term(term), votedFor: vote == 0 ? nil : NodeID(vote))
    }

    fileprivate mutating func takeEntries() throws(RaftError) -> EntryBatch {
        let bytes = Array(try take(count: rest.count))
        do { return try EntryBatch(parsing: bytes) } catch { throw RaftError(.corrupt, "shared log: \(error)") }
    }
}
