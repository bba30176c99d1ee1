internal import Raft
internal import RaftPlatform

/// What a type's `init(from:)` first asks of its decoder.
enum FirstRequest: Equatable {
    /// It has returned without a request, as a type without properties does.
    case nothing
    case keys(any CodingKey.Type)
    case list
    case value(Any.Type)
    case whetherNil
    case unknown

    static func == (a: Self, b: Self) -> Bool {
        switch (a, b) {
        case (.keys(let a), .keys(let b)): a == b
        case (.value(let a), .value(let b)): a == b
        case (.nothing, .nothing), (.list, .list), (.whetherNil, .whetherNil), (.unknown, .unknown): true
        default: false
        }
    }
}

/// A decoder that learns the ``FirstRequest`` of a type, and never answers it.
///
/// A correct type may trap on a value that was made up, as in `URL(string: text)!`, and also on an error, as in `try!`. So
/// each probe has a thread of its own, which ends within the request. What the initializer has allocated until then is
/// leaked, once for each type.
final class DecoderProbe: Decoder, @unchecked Sendable {
    // @unchecked: only its thread changes it, and nothing reads it before that thread has ended.

    private struct Question: Hashable {
        let type: ObjectIdentifier
        let caseKey: String?
    }

    private static let finished = Locked<[Question: DecoderProbe]>([:])
    private static let stackBytes = 1 << 20

    private let type: any Decodable.Type
    private let caseKey: String?
    private var request = FirstRequest.unknown

    private init(_ type: any Decodable.Type, caseKey: String?) {
        self.type = type
        self.caseKey = caseKey
    }

    /// - Parameter caseKey: the key of a case of an enum, to learn the request for the values of that case.
    static func firstRequest(of type: Any.Type, inCase caseKey: String? = nil) -> FirstRequest {
        guard let type = type as? any Decodable.Type else { return .unknown }
        let question = Question(type: ObjectIdentifier(type), caseKey: caseKey)
        if let probe = finished.withLock({ $0[question] }) { return probe.request }
        let probe = DecoderProbe(type, caseKey: caseKey)
        var thread: UInt = 0
        // Unsafe: the pointer is valid because the probe is used again after its thread has ended.
        let code = raft_thread_start(stackBytes, &thread, Unmanaged.passUnretained(probe).toOpaque()) { pointer in
            if let pointer { Unmanaged<DecoderProbe>.fromOpaque(pointer).takeUnretainedValue().run() }
            return nil
        }
        guard code == 0, raft_thread_join(thread) == 0 else { return .unknown }
        finished.withLock { $0[question] = probe }
        return probe.request
    }

    private func run() {
        if (try? type.init(from: self)) != nil { request = .nothing }
    }

    private func end(with request: FirstRequest = .unknown) -> Never {
        self.request = request
        pthread_exit(nil)
    }

    // MARK: Containers

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        guard let caseKey else { end(with: .keys(type)) }
        guard let key = Key(stringValue: caseKey) else { end() }
        return KeyedDecodingContainer(OneCase(probe: self, allKeys: [key]))
    }
    func unkeyedContainer() -> any UnkeyedDecodingContainer { end(with: .list) }
    func singleValueContainer() -> any SingleValueDecodingContainer { Single(probe: self) }

    private struct Single: SingleValueDecodingContainer {
        let probe: DecoderProbe
        var codingPath: [any CodingKey] { [] }

        func decodeNil() -> Bool { probe.end(with: .whetherNil) }
        func decode(_ type: Int128.Type) -> Int128 { probe.end(with: .value(type)) }
        func decode(_ type: UInt128.Type) -> UInt128 { probe.end(with: .value(type)) }
        func decode<Value: Decodable>(_ type: Value.Type) -> Value { probe.end(with: .value(type)) }
    }

    /// The synthesized decoder of an enum looks at `allKeys`, and then asks for the container of that case.
    private struct OneCase<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let probe: DecoderProbe
        let allKeys: [Key]
        var codingPath: [any CodingKey] { [] }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key) -> KeyedDecodingContainer<
            Nested
        > {
            probe.end(with: key.stringValue == probe.caseKey ? .keys(type) : .unknown)
        }
        func contains(_ key: Key) -> Bool { probe.end() }
        func decodeNil(forKey key: Key) -> Bool { probe.end() }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) -> Value { probe.end() }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedDecodingContainer { probe.end() }
        func superDecoder() -> any Decoder { probe.end() }
        func superDecoder(forKey key: Key) -> any Decoder { probe.end() }
    }
}
