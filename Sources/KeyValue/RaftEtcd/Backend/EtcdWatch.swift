package import RaftTransport

package struct EtcdWatchRequest: Hashable, Sendable {
    package var keys: EtcdKeys
    /// The first revision whose events are wanted; 0 for all that come after everything that is acknowledged now.
    package var startRevision: Int64
    /// Whether events contain the previous contents of their key.
    package var wantsPrevious: Bool
    /// Events that the watch leaves out.
    package var skipsPuts = false
    package var skipsDeletions = false
    package init(_ keys: EtcdKeys, startRevision: Int64 = 0, wantsPrevious: Bool = false) {
        self.keys = keys
        self.startRevision = startRevision
        self.wantsPrevious = wantsPrevious
    }
}

package struct EtcdEvent: Hashable, Sendable {
    /// Whether the key was deleted. Then `entry` has only the key and the revision of the deletion.
    package var isDeletion: Bool
    package var entry: EtcdKeyValue
    package var previous: EtcdKeyValue?
    package init(isDeletion: Bool = false, _ entry: EtcdKeyValue, previous: EtcdKeyValue? = nil) {
        self.isDeletion = isDeletion
        self.entry = entry
        self.previous = previous
    }
}

/// Some events of a watch, in the order of their revisions.
package struct EtcdEventBatch: Hashable, Sendable {
    package var events: [EtcdEvent]
    /// With this batch, all events up to this revision are delivered. Events of later revisions are not complete yet.
    package var completeRevision: Int64
    /// What the batch costs until ``EtcdWatch/consumed(_:)`` gives it back.
    package var byteCount: Int
    package init(events: [EtcdEvent], completeRevision: Int64, byteCount: Int) {
        self.events = events
        self.completeRevision = completeRevision
        self.byteCount = byteCount
    }
}

/// Hears about a watch: first its beginning, then its batches, and at most one end. The calls come one after another,
/// on any thread.
package protocol EtcdWatchObserver: AnyObject, Sendable {
    /// The watch has begun. If it has no start revision, its events are those after `revision`.
    func watchBegan(at revision: Int64)
    func watchChanged(_ batch: EtcdEventBatch)
    /// The store has ended the watch. Not called after ``EtcdWatch/cancel()``.
    func watchEnded(_ reason: EtcdWatchEnd)
    /// Whether the watch may get another batch of events. After false, the store sends none until
    /// ``EtcdWatch/requestProgress()`` or ``EtcdWatch/consumed(_:)``. Called on any thread.
    func hasRoom() -> Bool
    /// The memory in which the next batch must find room; nil if it need not wait. Called on any thread.
    var memory: MemoryShare? { get }
    /// Whether the watch gets an empty batch at regular times, even if nothing has changed.
    var wantsProgress: Bool { get }
}

extension EtcdWatchObserver {
    package func hasRoom() -> Bool { true }
    package var memory: MemoryShare? { nil }
    package var wantsProgress: Bool { false }
}

package enum EtcdWatchEnd: Hashable, Sendable {
    /// The history no longer has the requested events. `first` is the earliest revision from which a watch can start.
    case compacted(first: Int64)
    case failed(RPCStatus)
}

/// The store's side of a watch.
package protocol EtcdWatch: Sendable {
    /// Begins the watch. Called once; the observer hears nothing before.
    func begin()
    /// Gives back the cost of batches that have left this process. The store sends only a limited amount ahead, and
    /// reads the rest from its history later: so a slow watch does not fill the memory.
    func consumed(_ byteCount: Int)
    /// Asks for a batch, which may be empty, as soon as the watch has delivered everything that is applied now.
    func requestProgress()
    func cancel()
}
