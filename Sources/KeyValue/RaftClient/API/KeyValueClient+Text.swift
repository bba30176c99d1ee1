public import RaftKeyValueModel

// Keys and values as text: their UTF-8 bytes. Disfavored, so that arguments that can be both stay bytes.

extension KeyValueClient {
    /// As ``put(_:_:timeout:)``, with text.
    @_disfavoredOverload
    public func put(
        _ key: String, _ value: String, timeout: Duration? = nil
    ) async throws(RaftClientError) -> PutResult {
        try await put(Array(key.utf8), Array(value.utf8), timeout: timeout)
    }

    /// As ``put(_:_:lease:timeout:)``, with text.
    @_disfavoredOverload
    public func put(
        _ key: String, _ value: String, lease: UInt64, timeout: Duration? = nil
    ) async throws(RaftClientError) -> UInt64 {
        try await put(Array(key.utf8), Array(value.utf8), lease: lease, timeout: timeout)
    }

    /// As ``delete(_:timeout:)``, with text.
    @_disfavoredOverload
    public func delete(_ key: String, timeout: Duration? = nil) async throws(RaftClientError) -> DeleteResult {
        try await delete(Array(key.utf8), timeout: timeout)
    }

    /// As ``compareAndSwap(_:expecting:_:timeout:)``, with text. ``KeyExpectation/text(_:)`` expects one.
    @_disfavoredOverload
    public func compareAndSwap(
        _ key: String, expecting expectation: KeyExpectation, _ value: String, timeout: Duration? = nil
    ) async throws(RaftClientError) -> SwapResult {
        try await compareAndSwap(
            Array(key.utf8), expecting: expectation, Array(value.utf8), timeout: timeout)
    }

    /// As ``get(_:_:timeout:)``, with text. `KeyValue.valueText` is the value as text.
    @_disfavoredOverload
    public func get(
        _ key: String, _ consistency: Consistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValue? {
        try await get(Array(key.utf8), consistency, timeout: timeout)
    }

    /// As ``get(_:at:_:timeout:)``, with text.
    @_disfavoredOverload
    public func get(
        _ key: String, at revision: UInt64, _ consistency: Consistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValue? {
        try await get(Array(key.utf8), at: revision, consistency, timeout: timeout)
    }

    /// Reads the entries whose keys begin with `prefix`; see ``range(from:upTo:limit:_:timeout:)``.
    public func range(
        prefix: String, limit: Int? = nil, _ consistency: Consistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValuePage {
        let keys = KeyRange(prefix: Array(prefix.utf8))
        return try await range(from: keys.from, upTo: keys.upTo, limit: limit, consistency, timeout: timeout)
    }
}

extension KeyExpectation {
    /// The key exists and has exactly this text.
    public static func text(_ value: String) -> KeyExpectation { .value(Array(value.utf8)) }
}

extension KeyRange {
    /// Every key that begins with this text.
    @_disfavoredOverload
    public init(prefix: String) { self.init(prefix: Array(prefix.utf8)) }
    /// This key alone.
    @_disfavoredOverload
    public init(key: String) { self.init(key: Array(key.utf8)) }
}

extension KeyValue {
    /// The key as text. Bytes that are not UTF-8 become U+FFFD.
    public var keyText: String { String(decoding: key, as: UTF8.self) }
    /// The value as text. Bytes that are not UTF-8 become U+FFFD.
    public var valueText: String { String(decoding: value, as: UTF8.self) }
}
