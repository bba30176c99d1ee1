internal import Raft
internal import RaftPlatform

/// A decoder that learns the ``FirstRequest`` of a type, and never answers it.
///
/// A correct type may trap on a value that was made up, as in `URL(string: text)!`, and also on an error, as in `try!`. So
/// each probe runs in a copy of the process, which ends within the request. The locks that it holds then end with it.
final class DecoderProbe: Decoder {
    private struct Question: Hashable {
        let type: ObjectIdentifier
        let caseKey: String?
    }

    private static let finished = Locked<[Question: FirstRequest]>([:])
    private static let maximumAnswerBytes = 256 << 10
    /// No text in UTF-8 has this byte.
    private static let separator: UInt8 = 0xFF

    private let type: any Decodable.Type
    private let caseKey: String?

    private init(_ type: any Decodable.Type, caseKey: String?) {
        self.type = type
        self.caseKey = caseKey
    }

    /// - Parameter caseKey: the key of a case of an enum, to learn the request for the values of that case.
    static func firstRequest(of type: Any.Type, inCase caseKey: String? = nil) -> FirstRequest {
        guard ReleaseOutline.mayFork, let type = type as? any Decodable.Type else { return .unknown }
        let question = Question(type: ObjectIdentifier(type), caseKey: caseKey)
        if let request = finished.withLock({ $0[question] }) { return request }
        let probe = DecoderProbe(type, caseKey: caseKey)
        let request = FirstRequest(words: probe.runInCopy(), likelyTypes: TypeField.all(of: type).map(\.type))
        finished.withLock { $0[question] = request }
        return request
    }

    private func runInCopy() -> [String] {
        var bytes = [UInt8](repeating: 0, count: Self.maximumAnswerBytes)
        // A copy hangs if it needs a lock that another thread has held at its birth. The next one is likely to be luckier.
        for seconds: UInt32 in [1, 1, 2, 4] {
            // Unsafe: the copy has this object at the same address.
            let count = raft_copy_run(
                &bytes, Self.maximumAnswerBytes, seconds, Unmanaged.passUnretained(self).toOpaque()
            ) {
                if let pointer = $0 { Unmanaged<DecoderProbe>.fromOpaque(pointer).takeUnretainedValue().run() }
            }
            withExtendedLifetime(self) {}
            guard count >= 0 else { continue }
            return bytes[..<count].split(separator: Self.separator, omittingEmptySubsequences: false).map {
                String(decoding: $0, as: UTF8.self)
            }
        }
        return []
    }

    private func run() {
        if (try? type.init(from: self)) != nil { end(with: .nothing) }
    }

    private func end(with request: FirstRequest = .unknown) -> Never {
        let bytes = Array(request.words.map(\.utf8).joined(separator: [Self.separator]))
        raft_copy_finish(bytes, bytes.count)
    }

    // MARK: Containers

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        guard let caseKey else { end(with: FirstRequest(keyedBy: type)) }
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
            probe.end(with: key.stringValue == probe.caseKey ? FirstRequest(keyedBy: type) : .unknown)
        }
        func contains(_ key: Key) -> Bool { probe.end() }
        func decodeNil(forKey key: Key) -> Bool { probe.end() }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) -> Value { probe.end() }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedDecodingContainer { probe.end() }
        func superDecoder() -> any Decoder { probe.end() }
        func superDecoder(forKey key: Key) -> any Decoder { probe.end() }
    }
}
