internal import Raft
internal import RaftKeyValue

/// Tells a node when its state uses the reserve on a full disk, and decides which removals fit into the rest of that. A
/// committed one that does not fit would stop all reads, on every member. The state exists before its node.
final class ReserveWatch: Sendable {
    private struct State {
        weak var node: RaftNode<KeyValueMachine>?
        var shortage: RaftError?
        /// A recent state, and what could still be written then; nil while the disk is not full.
        var room: (view: ReadView, byteCount: Int)?
        /// The cost of the removals that were admitted, and are not in that state.
        var admittedBytes = 0
        var isPolling = false
    }

    /// The interval at which ``check()`` must be called.
    static let interval = Duration.milliseconds(250)
    /// So that counting the keys of one removal does not delay the node.
    private static let maximumBytes = 16 << 20

    private let state = Locked(State())

    func set(_ node: RaftNode<KeyValueMachine>) {
        let shortage = state.withLock { state in
            state.node = node
            return state.shortage
        }
        if shortage != nil { node.noteReserve(shortage) }
    }

    func note(_ shortage: RaftError?) {
        let node = state.withLock { state in
            state.shortage = shortage
            return state.node
        }
        node?.noteReserve(shortage)
    }

    /// Whether a leader with a full disk accepts a command. Half of the room stays for compactions, and for members with less.
    func admits(_ payload: ArraySlice<UInt8>) -> Bool {
        guard let command = try? StoreCommand(KeyValueCommand(decoding: payload)) else { return false }
        if command.isCompaction { return true }
        return state.withLock { state in
            guard let (view, byteCount) = state.room else { return false }
            let limit = min(byteCount / 2 - state.admittedBytes, Self.maximumBytes)
            guard let cost = try? view.read({ try $0.cost(ofRemoval: command, upTo: limit) }) else { return false }
            state.admittedBytes += cost
            return true
        }
    }

    /// Whether ``admits(_:)`` could ever accept a command.
    static func mayAdmit(_ payload: ArraySlice<UInt8>) -> Bool {
        (try? StoreCommand(KeyValueCommand(decoding: payload)))?.onlyRemoves ?? false
    }

    /// Reads the state of a node whose disk is full, once it has applied its whole log. Call it on the node's loop.
    func check() {
        guard let node = state.withLock({ $0.isPolling ? nil : $0.node }) else { return }
        let (isFull, last) = node.withStatus { ($0.logShortage != nil, $0.last.index) }
        let admitted = state.withLock { state in
            if !isFull { (state.room, state.admittedBytes) = (nil, 0) }
            state.isPolling = isFull
            return state.admittedBytes
        }
        guard isFull else { return }
        node.readState(.atLeast(last), timeout: .seconds(2)) { [self] machine in
            let room = (try? machine.makeReadView()).map { ($0, machine.spareBytes) }
            state.withLock { ($0.room, $0.admittedBytes, $0.isPolling) = (room, $0.admittedBytes - admitted, false) }
        } failure: { [self] _ in
            state.withLock { ($0.room, $0.isPolling) = (nil, false) }
        }
    }
}

extension StoreCommand {
    fileprivate var isCompaction: Bool {
        if case .request(_, let inner) = self {
            inner.isCompaction
        } else if case .compact = self {
            true
        } else {
            false
        }
    }
}
