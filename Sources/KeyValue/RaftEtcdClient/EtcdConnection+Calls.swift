internal import NIOCore
internal import Raft
package import RaftEtcd
package import RaftTransport

extension EtcdConnection {
    /// Makes all further calls as a user.
    ///
    /// - Throws: ``EtcdError/authenticationOff`` if etcd has no users.
    package func authenticate(user: String, password: String, timeout: Duration) async throws(RPCStatus) {
        var request = WireWriter()
        request.put(1, user)
        request.put(2, password)
        let response = try await call("Auth/Authenticate", request.bytes, timeout: timeout)
        var token = ""
        try Self.forEachField(of: response[...]) { number, value in
            if number == 2, case .bytes(let bytes) = value { token = String(decoding: bytes, as: UTF8.self) }
        }
        use(token: token)
    }

    /// Reads keys, in their order.
    ///
    /// - Parameters:
    ///   - revision: the revision at which to read; 0 for the newest one.
    ///   - limit: the maximum number of keys; 0 for no maximum.
    package func range(
        _ keys: EtcdKeys, revision: Int64 = 0, limit: Int64 = 0, keysOnly: Bool = false, timeout: Duration
    ) async throws(RPCStatus) -> EtcdRangeResponse {
        var request = WireWriter()
        request.put(keys)
        request.put(3, limit)
        request.put(4, revision)
        request.put(8, keysOnly)
        return try EtcdRangeResponse(decoding: await call("KV/Range", request.bytes, timeout: timeout))
    }

    /// Returns the index of the last entry that the member knows to be committed.
    package func commitIndex(timeout: Duration) async throws(RPCStatus) -> UInt64 {
        let bytes = try await call("Maintenance/Status", [], timeout: timeout)
        var index: UInt64 = 0
        try Self.forEachField(of: bytes[...]) { number, value in
            if number == 5, case .varint(let found) = value { index = found }
        }
        return index
    }

    /// Returns how many seconds a lease lasts, and how many of them are left; nil if it has ended.
    package func timeToLive(
        of lease: Int64, timeout: Duration
    ) async throws(RPCStatus) -> (granted: Int64, left: Int64)? {
        var request = WireWriter()
        request.put(1, lease)
        let bytes = try await call("Lease/LeaseTimeToLive", request.bytes, timeout: timeout)
        var (granted, left) = (Int64(0), Int64(0))
        try Self.forEachField(of: bytes[...]) { number, value in
            switch (number, value) {
            case (3, .varint(let seconds)): left = Int64(bitPattern: seconds)
            case (4, .varint(let seconds)): granted = Int64(bitPattern: seconds)
            default: break
            }
        }
        return left < 0 || granted <= 0 ? nil : (granted, left)
    }

    /// Watches keys, beginning with the changes of `revision`.
    ///
    /// - Parameter timeout: how long the server may take to begin.
    package func watch(
        _ keys: EtcdKeys, from revision: Int64, timeout: Duration
    ) async throws(RPCStatus) -> EtcdWatchStream {
        var request = WireWriter()
        request.put(message: 1) { creation in
            creation.put(keys)
            creation.put(3, revision)
            creation.put(4, true)
            creation.put(8, true)
        }
        let call = begin("Watch/Watch", request.bytes, isLast: false, timeout: nil)
        let deadline = expire(call, after: timeout)
        defer { deadline.cancel() }
        // The first response only says that the watch exists, or why not. Events may have come with it.
        let first = try await EtcdWatchStream.updates(of: call)
        return EtcdWatchStream(call, begun: first.first?.isCancelled == true ? first : Array(first.dropFirst()))
    }

    // MARK: Responses

    static func forEachField(
        of message: ArraySlice<UInt8>, _ body: (UInt32, WireReader.Value) throws(RPCStatus) -> Void
    ) throws(RPCStatus) {
        var reader = WireReader(message)
        while let field = reader.next() { try body(field.number, field.value) }
        guard reader.isAtEnd else { throw RPCStatus(.internal, "an answer of etcd cannot be read") }
    }

    fileprivate static func revision(_ header: ArraySlice<UInt8>) throws(RPCStatus) -> Int64 {
        var revision: Int64 = 0
        try forEachField(of: header) { number, value in
            if number == 3, case .varint(let bits) = value { revision = Int64(bitPattern: bits) }
        }
        return revision
    }
}

/// The responses to one watch.
package final class EtcdWatchStream: Sendable {
    private let call: OutgoingCall
    /// What came together with the first response.
    private let begun: Locked<[EtcdWatchUpdate]>

    init(_ call: OutgoingCall, begun: [EtcdWatchUpdate]) {
        self.call = call
        self.begun = Locked(begun)
    }

    /// Returns all responses that have arrived, and waits for one if there are none. One task at a time may call this.
    package func next() async throws(RPCStatus) -> [EtcdWatchUpdate] {
        let waiting = begun.withLock { begun in
            defer { begun = [] }
            return begun
        }
        return waiting.isEmpty ? try await Self.updates(of: call) : waiting
    }

    fileprivate static func updates(of call: OutgoingCall) async throws(RPCStatus) -> [EtcdWatchUpdate] {
        let messages = try await call.next()
        guard !messages.isEmpty else { throw RPCStatus(.unavailable, "the server has ended the watch") }
        return try messages.map { message throws(RPCStatus) in try EtcdWatchUpdate(decoding: message) }
    }

    /// Asks for a response with the newest revision, even if there are no events.
    package func requestProgress() {
        var request = WireWriter()
        request.put(message: 3) { _ in }
        call.send(request.bytes)
    }

    package func cancel() { call.cancel() }
}

/// A response to a watch.
package struct EtcdWatchUpdate: Hashable, Sendable {
    /// The newest revision when the response was sent.
    package var revision: Int64 = 0
    /// Whether the response belongs to the stream, and not to the watch. Events of earlier revisions may follow.
    package var isForAll = false
    package var isCancelled = false
    /// The first revision from which a watch can start; 0 if that is not the reason for the end.
    package var compactRevision: Int64 = 0
    package var cancelReason = ""
    /// Whether the next response has more events of the same revisions.
    package var isFragment = false
    package var events: [EtcdEvent] = []
    package init() {}
}

extension EtcdRangeResponse {
    init(decoding message: [UInt8]) throws(RPCStatus) {
        self.init(revision: 0, entries: [], count: 0)
        try EtcdConnection.forEachField(of: message[...]) { number, value throws(RPCStatus) in
            switch (number, value) {
            case (1, .bytes(let header)):
                revision = try EtcdConnection.revision(header)
                try EtcdConnection.forEachField(of: header) { number, value in
                    if number == 1, case .varint(let id) = value { clusterID = id }
                }
            case (2, .bytes(let entry)): entries.append(try EtcdKeyValue(decoding: entry))
            case (3, .varint(let flag)): hasMore = flag != 0
            case (4, .varint(let bits)): count = Int64(bitPattern: bits)
            default: break
            }
        }
    }
}

extension EtcdWatchUpdate {
    init(decoding message: [UInt8]) throws(RPCStatus) {
        self.init()
        try EtcdConnection.forEachField(of: message[...]) { number, value throws(RPCStatus) in
            switch (number, value) {
            case (1, .bytes(let header)): revision = try EtcdConnection.revision(header)
            case (2, .varint(let id)): isForAll = Int64(bitPattern: id) == WatchResponse.noWatch
            case (4, .varint(let flag)): isCancelled = flag != 0
            case (5, .varint(let revision)): compactRevision = Int64(bitPattern: revision)
            case (6, .bytes(let text)): cancelReason = String(decoding: text, as: UTF8.self)
            case (7, .varint(let flag)): isFragment = flag != 0
            case (11, .bytes(let event)): events.append(try EtcdEvent(decoding: event))
            default: break
            }
        }
    }
}

extension EtcdEvent {
    fileprivate init(decoding message: ArraySlice<UInt8>) throws(RPCStatus) {
        self.init(EtcdKeyValue(key: []))
        try EtcdConnection.forEachField(of: message) { number, value throws(RPCStatus) in
            switch (number, value) {
            case (1, .varint(let type)): isDeletion = type == 1
            case (2, .bytes(let entry)): self.entry = try EtcdKeyValue(decoding: entry)
            default: break
            }
        }
    }
}

extension EtcdKeyValue {
    fileprivate init(decoding message: ArraySlice<UInt8>) throws(RPCStatus) {
        self.init(key: [])
        try EtcdConnection.forEachField(of: message) { number, value in
            switch (number, value) {
            case (1, .bytes(let bytes)): key = Array(bytes)
            case (2, .varint(let revision)): createRevision = Int64(bitPattern: revision)
            case (3, .varint(let revision)): modRevision = Int64(bitPattern: revision)
            case (4, .varint(let count)): version = Int64(bitPattern: count)
            case (5, .bytes(let bytes)): self.value = Array(bytes)
            case (6, .varint(let id)): lease = Int64(bitPattern: id)
            default: break
            }
        }
    }
}

extension WireWriter {
    /// Appends the first two fields of a request for keys.
    fileprivate mutating func put(_ keys: EtcdKeys) {
        switch keys {
        case .single(let key): put(1, key)
        case .range(let first, let end):
            put(1, first)
            put(2, end)
        case .from(let first):
            put(1, first)
            put(2, [0])
        }
    }
}
