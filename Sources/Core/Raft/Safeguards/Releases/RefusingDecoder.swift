/// A decoder that notes each request, and answers it with an error.
///
/// A type may trap on a value that was made up, as in `URL(string: text)!`. The error also lets it release its locks, which
/// the next type may need.
struct RefusingDecoder: Decoder {
    /// The key of a case of an enum, to note the request for the values of that case.
    let caseKey: String?
    let note: (FirstRequest) -> Void

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    private func refuse(_ request: FirstRequest = .unknown) -> any Error {
        note(request)
        return DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: "only the type is examined"))
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard let caseKey else { throw refuse(FirstRequest(keyedBy: type)) }
        guard let key = Key(stringValue: caseKey) else { throw refuse() }
        return KeyedDecodingContainer(OneCase(decoder: self, allKeys: [key]))
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw refuse(.list) }
    func singleValueContainer() -> any SingleValueDecodingContainer { Single(decoder: self) }

    private struct Single: SingleValueDecodingContainer {
        let decoder: RefusingDecoder
        var codingPath: [any CodingKey] { [] }

        func decodeNil() -> Bool {
            decoder.note(.whetherNil)
            return false
        }
        func decode(_ type: Int128.Type) throws -> Int128 { throw decoder.refuse(.value(type)) }
        func decode(_ type: UInt128.Type) throws -> UInt128 { throw decoder.refuse(.value(type)) }
        func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { throw decoder.refuse(.value(type)) }
    }

    /// The synthesized decoder of an enum looks at `allKeys`, and then asks for the container of that case.
    private struct OneCase<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let decoder: RefusingDecoder
        let allKeys: [Key]
        var codingPath: [any CodingKey] { [] }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key) throws
            -> KeyedDecodingContainer<Nested>
        {
            throw decoder.refuse(key.stringValue == decoder.caseKey ? FirstRequest(keyedBy: type) : .unknown)
        }
        func contains(_ key: Key) -> Bool {
            decoder.note(.unknown)
            return false
        }
        func decodeNil(forKey key: Key) throws -> Bool { throw decoder.refuse() }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value { throw decoder.refuse() }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer { throw decoder.refuse() }
        func superDecoder() throws -> any Decoder { throw decoder.refuse() }
        func superDecoder(forKey key: Key) throws -> any Decoder { throw decoder.refuse() }
    }
}
