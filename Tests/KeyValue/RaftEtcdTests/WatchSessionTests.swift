import CEtcdProtos
import Raft
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("Watches on one stream")
struct WatchSessionTests {
    private let backend = MemoryBackend(beginsWatches: false)
    private let sent = Sent()
    private let session: WatchSession

    private let connection: AcceptedConnection

    init() throws {
        connection = AcceptedConnection(try Principal(cluster: "c", role: .client, name: "a"))
        session = WatchSession(try sent.stream(memory: connection.memory.answers), backend)
    }

    private func ask(_ text: String) throws {
        var reader = JSONReader(Array(text.utf8))
        session.received(try #require(try reader.next(MessageShape(etcd__watch_request__init))))
    }

    private func create(_ options: String = "") throws {
        try ask(#"{"create_request":{"key":"YQ==","range_end":"Yg=="\#(options)}}"#)
    }

    private var responses: [SeenWatchResponse] {
        get throws { try sent.messages.map { try SeenWatchResponse(decoding: $0) } }
    }

    private func batch(_ revisions: Int64..., through: Int64, byteCount: Int = 10) -> EtcdEventBatch {
        EtcdEventBatch(
            events: revisions.map { EtcdEvent(EtcdKeyValue(key: [97, UInt8($0)], modRevision: $0)) },
            completeRevision: through, byteCount: byteCount)
    }

    @Test("Watches are announced in the order of their requests, and before their events")
    func order() throws {
        try create()
        try create()
        try create(#","start_revision":"-1""#)
        let observers = backend.watches.map(\.observer)
        observers[1].watchBegan(at: 5)
        observers[1].watchChanged(batch(6, through: 6))
        #expect(try responses.isEmpty)
        observers[0].watchBegan(at: 4)
        #expect(
            try responses == [
                SeenWatchResponse(id: 0, revision: 4, isCreated: true),
                SeenWatchResponse(id: 1, revision: 5, isCreated: true),
                SeenWatchResponse(id: 1, revision: 6, keys: [[97, 6]]),
                SeenWatchResponse(
                    id: -1, revision: 1, isCreated: true, isCancelled: true,
                    reason: "etcdserver: mvcc: required revision has been compacted"),
            ])
    }

    @Test("Events that wait count in the memory account, and a large revision that has begun waits for no memory")
    func memory() throws {
        let memory = connection.memory.answers
        try create()
        try create()
        let observers = backend.watches.map(\.observer)
        for observer in observers { observer.watchBegan(at: 4) }
        observers[0].watchChanged(batch(5, through: 4))
        #expect(memory.byteCount == WatchSession.largeRevisionBytes)
        #expect(observers[0].memory == nil && observers[1].memory === memory)
        observers[1].watchChanged(batch(5, through: 5, byteCount: 1 << 20))
        #expect(memory.byteCount > WatchSession.largeRevisionBytes + 1 << 20)
        observers[0].watchChanged(batch(5, through: 5))
        #expect(memory.byteCount == 0 && observers[0].memory === memory)
        observers[0].watchChanged(batch(6, through: 5))
        session.ended()
        #expect(memory.byteCount == 0)
    }

    @Test("A watch is freed after its end, whoever has ended it")
    func freed() throws {
        struct Weak { weak var observer: (any EtcdWatchObserver)? }
        for _ in 0..<3 { try create() }
        let observers = backend.watches.map { Weak(observer: $0.observer) }
        for watch in backend.watches { watch.observer.watchBegan(at: 4) }
        try ask(#"{"cancel_request":{"watch_id":"0"}}"#)
        backend.watches[1].observer.watchEnded(.compacted(first: 9))
        session.ended()
        backend.forgetWatches()
        #expect(observers.count == 3 && observers.allSatisfy { $0.observer == nil })
    }

    @Test("A response contains whole revisions, and what waits does not hold up the store")
    func wholeRevisions() throws {
        try create()
        let watch = backend.watches[0]
        watch.observer.watchBegan(at: 4)
        watch.observer.watchChanged(batch(5, 6, 6, through: 5))
        watch.observer.watchChanged(batch(6, through: 5))
        #expect(try responses.last == SeenWatchResponse(id: 0, revision: 5, keys: [[97, 5]]))
        #expect(watch.consumedBytes == 10, "the second batch was given back, the first one has not left yet")
        watch.observer.watchChanged(batch(through: 6))
        #expect(try responses.last == SeenWatchResponse(id: 0, revision: 6, keys: [[97, 6], [97, 6], [97, 6]]))
        for _ in 0..<3 { session.messageLeft() }
        #expect(watch.consumedBytes == 30)
    }

    @Test("The store gets the options of a watch")
    func options() throws {
        try create(#","filters":["NOPUT"],"prev_kv":true,"start_revision":"7""#)
        try create(#","filters":["NODELETE"]"#)
        let requests = backend.watches.map(\.request)
        #expect(requests.map(\.skipsPuts) == [true, false] && requests.map(\.skipsDeletions) == [false, true])
        #expect(requests.map(\.wantsPrevious) == [true, false] && requests.map(\.startRevision) == [7, 0])
    }

    @Test("An empty batch is sent only to those who want to know the progress")
    func empty() throws {
        try create()
        try create(#","progress_notify":true"#)
        for watch in backend.watches {
            watch.observer.watchBegan(at: 4)
            watch.observer.watchChanged(batch(through: 8))
        }
        #expect(try responses.filter { $0.id == 0 }.count == 1)
        #expect(try responses.last == SeenWatchResponse(id: 1, revision: 8))
        #expect(try responses.count == 3)
    }

    @Test("The progress of all watches is the lowest one, once each has reported")
    func progress() throws {
        try create()
        try create()
        let watches = backend.watches
        for watch in watches { watch.observer.watchBegan(at: 4) }
        try ask(#"{"progress_request":{}}"#)
        #expect(watches.map(\.progressCount) == [1, 1])
        watches[1].observer.watchChanged(batch(through: 9))
        #expect(try responses.count == 2)
        watches[0].observer.watchChanged(batch(7, through: 7))
        #expect(try responses.last == SeenWatchResponse(id: -1, revision: 7))
    }

    @Test("A large response is split only for clients that ask for that")
    func fragments() throws {
        try create()
        try create(#","fragment":true"#)
        let value = [UInt8](repeating: 1, count: WatchSession.fragmentBytes / 2)
        let events = (0..<3).map { EtcdEvent(EtcdKeyValue(key: [97, $0], value: value, modRevision: 5)) }
        for watch in backend.watches {
            watch.observer.watchBegan(at: 4)
            watch.observer.watchChanged(EtcdEventBatch(events: events, completeRevision: 5, byteCount: 1))
        }
        for _ in 0..<3 { session.messageLeft() }
        #expect(try responses.filter { $0.id == 0 }.last?.keys.count == 3)
        let parts = try responses.filter { $0.id == 1 }.dropFirst()
        #expect(
            parts.map(\.isFragment) == [true, true, false] && parts.flatMap(\.keys) == [[97, 0], [97, 1], [97, 2]])
    }

    /// One event of a megabyte.
    private func large(_ key: UInt8, at revision: Int64, through: Int64) -> EtcdEventBatch {
        let entry = EtcdKeyValue(key: [97, key], value: [UInt8](repeating: 1, count: 1 << 20), modRevision: revision)
        return EtcdEventBatch(events: [EtcdEvent(entry)], completeRevision: through, byteCount: 1 << 20)
    }

    private func readAll() { for _ in 0..<100 { session.messageLeft() } }

    @Test("Fragments leave before their revision is complete, and nothing comes between them")
    func earlyFragments() throws {
        for _ in 0..<2 { try create(#","fragment":true"#) }
        let watches = backend.watches
        for watch in watches { watch.observer.watchBegan(at: 4) }
        for key in UInt8(0)..<3 {
            for watch in watches { watch.observer.watchChanged(large(key, at: 5, through: 4)) }
        }
        readAll()
        #expect(try responses.dropFirst(2).map(\.id) == [0, 0])
        #expect(watches.map(\.consumedBytes) == [3 << 20, 0])
        for watch in watches { watch.observer.watchChanged(batch(through: 5)) }
        readAll()
        let parts = try responses.dropFirst(2)
        #expect(parts.map(\.id) == [0, 0, 0, 1, 1, 1])
        #expect(parts.map(\.isFragment) == [true, true, false, true, true, false])
    }

    @Test("A watch that is cancelled between two fragments says so first, and the others continue")
    func cancelledFragments() throws {
        for _ in 0..<2 { try create(#","fragment":true"#) }
        let watches = backend.watches
        for watch in watches { watch.observer.watchBegan(at: 4) }
        for key in UInt8(0)..<2 { watches[0].observer.watchChanged(large(key, at: 5, through: 4)) }
        watches[1].observer.watchChanged(batch(5, through: 5))
        try ask(#"{"cancel_request":{"watch_id":"0"}}"#)
        readAll()
        #expect(try responses.dropFirst(2).map(\.id) == [0, 0, 1])
        #expect(try responses.dropFirst(2).map(\.isCancelled) == [false, true, false])
    }

    @Test("For a client that reads nothing, one response is encoded and the watches pause; then all continue")
    func paused() throws {
        for _ in 0..<20 { try create() }
        let watches = backend.watches
        for watch in watches { watch.observer.watchBegan(at: 4) }
        var paused: [MemoryBackend.Watch] = []
        for watch in watches {
            if watch.observer.hasRoom() {
                watch.observer.watchChanged(large(0, at: 5, through: 5))
            } else {
                paused.append(watch)
            }
        }
        #expect(sent.messages.count == 21)
        #expect(paused.count == 11 && paused.allSatisfy { $0.progressCount == 0 })
        readAll()
        #expect(sent.messages.count == 29)
        #expect(paused.allSatisfy { $0.progressCount == 1 && $0.observer.hasRoom() })
    }

    @Test("A cancelled watch sends nothing more, and its number can be used again")
    func cancelled() throws {
        try create(#","watch_id":"9""#)
        try create(#","watch_id":"9""#)
        let watch = backend.watches[0]
        watch.observer.watchBegan(at: 4)
        #expect(try responses.last?.reason == "mvcc: duplicate watch ID provided on the WatchStream")
        try ask(#"{"cancel_request":{"watch_id":"9"}}"#)
        try ask(#"{"cancel_request":{"watch_id":"9"}}"#)
        watch.observer.watchChanged(batch(5, through: 5))
        #expect(watch.isCancelled)
        #expect(try responses.count == 3)
        #expect(try responses.last == SeenWatchResponse(id: 9, revision: 1, isCancelled: true))
        try create(#","watch_id":"9""#)
        #expect(backend.watches.count == 2)
    }

    @Test("A watch from a compacted revision is created, and then cancelled with the first possible revision")
    func compacted() throws {
        try create(#","start_revision":"2""#)
        let observer = backend.watches[0].observer
        observer.watchBegan(at: 50)
        observer.watchEnded(.compacted(first: 40))
        #expect(
            try responses == [
                SeenWatchResponse(id: 0, revision: 50, isCreated: true),
                SeenWatchResponse(id: 0, revision: 0, isCancelled: true, compactRevision: 40),
            ])
    }

    @Test("Without a leader the stream ends, so that the client tries another node; other errors end one watch")
    func failures() throws {
        try create()
        try create()
        let observers = backend.watches.map(\.observer)
        observers[0].watchEnded(.failed(RPCStatus(.unimplemented, "not yet")))
        #expect(
            try responses == [
                SeenWatchResponse(id: -1, revision: 1, isCreated: true, isCancelled: true, reason: "not yet")
            ])
        observers[1].watchBegan(at: 4)
        observers[1].watchEnded(.failed(EtcdError.noLeader))
        #expect(sent.end == .some(EtcdError.noLeader))
        session.ended()
    }

    @Test("Watches go on when the client has closed its side, and end with the stream")
    func closed() throws {
        try create()
        session.receivedAll()
        #expect(sent.end == nil)
        session.ended()
        #expect(backend.watches[0].isCancelled)
    }
}
