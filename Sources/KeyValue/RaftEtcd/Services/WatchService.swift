internal import CEtcdProtos
internal import DequeModule
internal import RaftTransport

/// `etcdserverpb.Watch`: any number of watches on one stream.
///
/// Watches stay open without a leader. Those that require one end after two seconds, or two election timeouts if that
/// is longer. Such a watch can be refused at once if it reconnects during an election.
struct WatchService {
    let backend: any EtcdBackend

    func offer(_ calls: inout CallTable) {
        calls.register(
            "etcdserverpb.Watch/Watch", Callers.readers, pages: ["watch"],
            MessageShape(etcd__watch_request__init), MessageShape(etcd__watch_response__init),
            .stream { [backend] in WatchSession($0, backend) })
    }
}

/// One watch of a session. The session's lock protects its mutable state.
final class SessionWatch: EtcdWatchObserver, @unchecked Sendable {
    // @unchecked: see above.
    let id: Int64
    let creation: WatchCreation
    private let session: WatchSession

    /// The store's side, from before the beginning of the watch until its end.
    var source: (any EtcdWatch)?
    /// Whether the client knows that the watch exists. It must hear that before anything else about it.
    var isAnnounced = false
    var beganAt: Int64?
    /// The batches that wait for their turn on the stream.
    var pending = Deque<EtcdEventBatch>()
    /// Events of a revision that is not complete yet, and their size.
    var partial: [EtcdEvent] = []
    var partialBytes = 0
    /// Whether the last batch had only a part of one revision.
    var isInLargeRevision = false
    /// What is counted for `partial`, and reserved for the rest of a large revision.
    var heldBytes = 0
    /// Whether the store was told to send nothing more for now.
    var isPaused = false
    var end: EtcdWatchEnd?
    /// Whether the client has cancelled the watch before it was announced.
    var isCancelled = false

    init(_ id: Int64, _ creation: WatchCreation, _ session: WatchSession) {
        self.id = id
        self.creation = creation
        self.session = session
    }

    func watchBegan(at revision: Int64) { session.began(self, at: revision) }
    func watchChanged(_ batch: EtcdEventBatch) { session.changed(self, batch) }
    func hasRoom() -> Bool { session.hasRoom(for: self) }
    var memory: MemoryShare? { session.memory(for: self) }
    var wantsProgress: Bool { creation.wantsProgress }
    func watchEnded(_ reason: EtcdWatchEnd) { session.ended(self, reason) }
}
