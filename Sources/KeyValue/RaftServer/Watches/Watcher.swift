internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

/// One watch at this node: the position up to which changes were sent, and how much of that the client has
/// acknowledged.
///
/// The hub's lock protects its mutable state.
final class Watcher: @unchecked Sendable, RPCStreamHandler {
    // @unchecked: `work` is touched under the hub's lock only; `range` and `options` are set once, before the watch gets
    // any change; the rest is constant.
    enum Phase: Hashable {
        /// The stream is open, and the client has not sent its request yet.
        case silent
        /// The watch gets changes as they are applied.
        case live
        /// The watch lags, and gets changes from the history. `isRead` is false while it accepts no more data.
        case behind(isRead: Bool)
    }
    struct Work {
        var phase = Phase.silent
        /// The position up to which all changes were sent.
        var position = ChangePosition(revision: 0, ordinal: 0)
        var sentBytes: UInt64 = 0
        var takenBytes: UInt64 = 0
        /// The number of ticks in a row at which data waited for the watch and it had accepted nothing.
        var idleTicks = 0
        /// Whether the client waits to be told its position.
        var wantsPosition = false
    }
    var work = Work()
    var range = KeyRange() { didSet { isOfOneKey = range.onlyKey != nil } }
    private(set) var isOfOneKey = false
    var options = WatchOptions()
    /// Set for a watch of an etcd client, which shares its reader with others.
    let observer: (any EtcdWatchObserver)?
    let stream: RPCStream
    /// The sequence number of the watch at its hub.
    let number: UInt64
    private let hub: WatchHub

    init(_ stream: RPCStream, _ hub: WatchHub, number: UInt64, observer: (any EtcdWatchObserver)?) {
        self.observer = observer
        self.stream = stream
        self.hub = hub
        self.number = number
    }

    /// Whether the watch may be sent more: at most ``WatchHub/windowBytes`` are unacknowledged.
    var mayTake: Bool { work.sentBytes - work.takenBytes <= hub.windowBytes }

    /// False while too much waits for a shared reader, who reports its progress when there is room again. Must not be used
    /// under the hub's lock, and neither must ``memory``.
    var hasRoom: Bool { observer?.hasRoom() ?? true }

    /// The memory in which the next message must find room; nil if it need not wait.
    var memory: MemoryShare? { observer.map(\.memory) ?? stream.answerMemory }

    /// Whether the watch is told its position at every tick, even if that has not changed.
    var wantsProgress: Bool { observer?.wantsProgress ?? false }

    func check(_ policy: AccessPolicy) throws(AccessDenied) {
        try policy.rights(of: stream.principal.name)?.checkRead(range)
    }

    /// Whether the watch gets this change, if it is in its range.
    func wants(_ change: KeyChange) -> Bool {
        change.entry == nil ? options.includesDeletes : options.includesPuts
    }

    func streamReceived(_ message: [UInt8], on stream: RPCStream) {
        stream.consumed(message.count)
        hub.received(message, from: self)
    }
    func streamFinished(_ stream: RPCStream) {}
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) { hub.remove(self) }
}

/// Encoded changes for one watch, with the states that they have replaced if the watch wants these.
struct WatchPart {
    private(set) var changes: [UInt8] = []
    private(set) var previous: [UInt8] = []

    var isEmpty: Bool { changes.isEmpty }

    /// Returns the message that has these changes, and says that all others up to `position` were sent.
    func message(_ position: ChangePosition) -> [UInt8] {
        WatchResponse(changes: changes, previous: previous, position: position).encoded()
    }

    /// - Parameter replaced: the state that the change has replaced; nil if there is none, or if it is not wanted.
    mutating func add(_ change: KeyChange, replaced: KeyValue?) {
        change.encode(into: &changes)
        if let replaced { PreviousEntry(position: change.position, entry: replaced).encode(into: &previous) }
    }
}
