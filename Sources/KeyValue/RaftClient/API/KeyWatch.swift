internal import DequeModule
internal import Raft
public import RaftKeyValueModel
internal import RaftTransport

/// An event of a watch.
public enum WatchEvent: Hashable, Sendable {
    /// A key was set or deleted.
    case change(KeyChange)
    /// All changes up to and including this revision have been delivered. The first event of this kind gives the
    /// revision at which the watch begins; later ones follow from time to time if the revision has risen.
    case progress(revision: UInt64)
}

/// What a watch delivers.
public struct WatchOptions: Hashable, Sendable {
    /// Whether each change has the previous state of its key: `RaftKeyValueModel.KeyChange.previous`.
    public var includesPrevious: Bool
    /// Whether to deliver the changes that set a key.
    public var includesPuts: Bool
    /// Whether to deliver the changes that delete a key.
    public var includesDeletes: Bool
    public init(includesPrevious: Bool = false, includesPuts: Bool = true, includesDeletes: Bool = true) {
        self.includesPrevious = includesPrevious
        self.includesPuts = includesPuts
        self.includesDeletes = includesDeletes
    }
}

/// An endless sequence of the changes to a range of keys. Each change is delivered once and in order.
///
/// Any member can serve a watch. If that member fails or loses the leader, the watch continues at another one after the
/// last delivered event, without gaps or duplicates. To continue in another process, save the revision of the last
/// progress event and start from the next revision, or save the `KeyChange.position` of the last change.
///
/// If the consumer is slow, the node sends at most about 128 KiB and one change ahead; the rest stays in the history.
/// If the consumer accepts nothing for half a minute while data is waiting, the node ends the watch. It is started
/// again when the next event is requested.
public struct KeyWatch: AsyncSequence, Sendable {
    /// The sequence never ends.
    public typealias Element = WatchEvent

    fileprivate let client: KeyValueClient
    fileprivate let range: KeyRange
    fileprivate let start: ChangePosition?
    fileprivate let options: WatchOptions
    /// The session that a watch for new changes has begun, until an iterator takes it. Nil for other watches.
    fileprivate var begun: Locked<WatchSession?>?

    /// Creates an independent watch. Every iterator starts at the same position, however late it is made.
    public func makeAsyncIterator() -> Iterator {
        let session = begun?.withLock { $0.take() } ?? WatchSession(self)
        if begun != nil { session.announcePosition() }
        return Iterator(session)
    }

    /// The events of one watch. The watch ends when the iterator is released.
    public struct Iterator: AsyncIteratorProtocol {
        private let watch: WatchSession

        fileprivate init(_ watch: WatchSession) { self.watch = watch }

        /// Waits for the next event, without a timeout. Never returns nil.
        ///
        /// - Throws: `RaftClientError.Code.compacted` if some of the requested changes have been deleted from the
        ///   history: read the keys, and watch from the revision after that read. Also
        ///   `RaftClientError.Code.notAuthorized`, `RaftClientError.Code.refused`, and
        ///   `RaftClientError.Code.cancelled` if the task was cancelled or the client closed.
        public mutating func next() async throws(RaftClientError) -> WatchEvent? { try await watch.next() }
    }
}

extension KeyValueClient {
    /// Watches a range of keys for new changes.
    ///
    /// ```swift
    /// let watch = try await client.watch(KeyRange(prefix: "services/"))
    /// for try await case .change(let change) in watch {
    ///     print(change.entry == nil ? "gone" : "set", change.revision)
    /// }
    /// ```
    ///
    /// The watch has begun when the call returns, so it delivers every later change. Like the watch itself, the call waits
    /// for the cluster without a timeout.
    ///
    /// - Throws: the errors of ``KeyWatch/Iterator/next()``.
    public func watch(
        _ range: KeyRange = KeyRange(), _ options: WatchOptions = WatchOptions()
    ) async throws(RaftClientError) -> KeyWatch {
        let session = WatchSession(KeyWatch(client: self, range: range, start: nil, options: options))
        // The first event only tells the position. Each iterator repeats it.
        _ = try await session.next()
        let begun = Locked<WatchSession?>(nil)
        begun.withLock { $0 = session }
        return KeyWatch(client: self, range: range, start: session.position, options: options, begun: begun)
    }

    /// Watches a range of keys, starting with the changes of a revision, which must still be in the history.
    public func watch(
        _ range: KeyRange = KeyRange(), from revision: UInt64, _ options: WatchOptions = WatchOptions()
    ) -> KeyWatch {
        watch(range, after: ChangePosition(before: revision), options)
    }

    /// Watches a range of keys, starting after the given change.
    public func watch(
        _ range: KeyRange = KeyRange(), after position: ChangePosition, _ options: WatchOptions = WatchOptions()
    ) -> KeyWatch {
        KeyWatch(client: self, range: range, start: position, options: options)
    }

    /// Deletes the history up to and including a revision. Afterwards no watch can begin at or before it.
    ///
    /// A revision that does not exist yet deletes the whole history.
    ///
    /// - Returns: the last deleted revision. It is higher than `revision` if more had already been deleted.
    public func compact(through revision: UInt64, timeout: Duration? = nil) async throws(RaftClientError) -> UInt64 {
        // `isRead` is true because the call is safe to repeat.
        let request = CompactRequest(revision: revision, forwards: options.forwardsWrites)
        return try await router.call(ClientMethods.compact, request.encoded(), isRead: true, timeout) {
            bytes throws(RPCStatus) in try CompactResponse(decoding: bytes).revision
        }
    }
}

/// The state of one watch, which may move from node to node. Used by one task at a time.
final class WatchSession {
    private let watch: KeyWatch
    private var client: KeyValueClient { watch.client }
    private let finder: NodeFinder
    /// The node that serves the watch, or was asked last.
    private var endpoint = ""
    private var stream: WatchStream?
    /// Whether the stream has received anything.
    private var hasBegun = false
    private var hasEverBegun = false
    private var events: Deque<(event: WatchEvent, position: ChangePosition)> = []
    /// The size of the messages that contained `events`. It is acknowledged once they have been consumed.
    private var heldBytes = 0
    /// The position after the last delivered event.
    private(set) var position: ChangePosition?

    init(_ watch: KeyWatch) {
        self.watch = watch
        position = watch.start
        finder = NodeFinder(watch.client.router, .client, .anyMember, first: watch.client.router.nextReadEndpoint)
    }

    deinit { stream?.cancel() }

    /// Makes the next event the progress through the current position.
    func announcePosition() {
        if let position { events.prepend((.progress(revision: position.revision), position)) }
    }

    func next() async throws(RaftClientError) -> WatchEvent {
        while true {
            if let (event, position) = events.popFirst() {
                self.position = position
                return event
            }
            if heldBytes > 0 {
                stream?.took(heldBytes)
                heldBytes = 0
            }
            let stream = try await opened()
            do throws(RPCStatus) {
                switch await stream.next() {
                case .message(let bytes): try take(bytes)
                case .ended(let status):
                    throw status ?? RPCStatus(.unavailable, "the node ended the watch")
                }
            } catch {
                stream.cancel()
                self.stream = nil
                if Task.isCancelled { throw RaftClientError(.cancelled, "cancelled") }
                // A watch that resumes keeps trying: the node may still count its earlier stream.
                if error.isUserLimit, !hasEverBegun { throw RaftClientError(.refused, error, from: endpoint) }
                try await finder.failed(error, at: endpoint, isRead: true)
            }
        }
    }

    private func opened() async throws(RaftClientError) -> WatchStream {
        if let stream { return stream }
        let place = try await finder.next()
        endpoint = place.endpoint
        let opened = WatchStream(reportBytes: client.options.watchReportBytes)
        opened.begin(WatchRequest(watch.range, after: position, watch.options), on: place.channel)
        stream = opened
        hasBegun = false
        return opened
    }

    private func take(_ bytes: [UInt8]) throws(RPCStatus) {
        let response = try WatchResponse(decoding: bytes)
        let changes: [KeyChange]
        do throws(RaftError) { changes = try response.decodedChanges() } catch {
            throw RPCStatus(.internal, "cannot decode the changes that the node sent: \(error.message)")
        }
        heldBytes += bytes.count
        if !hasBegun {
            (hasBegun, hasEverBegun) = (true, true)
            finder.succeeded(at: endpoint)
        }
        var last = position
        for change in changes where last.map({ $0 < change.position }) ?? true {
            events.append((.change(change), change.position))
            last = change.position
        }
        if response.position.ordinal == .max, last.map({ $0 < response.position }) ?? true {
            events.append((.progress(revision: response.position.revision), response.position))
        }
    }
}
