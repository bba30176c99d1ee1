#if Macros
    /// Finds a program's overloads of the keyed containers for a number, `Bool` or `String`. A type with such a field is not
    /// coded directly, so that the overloads still apply.
    ///
    /// The compiler cannot tell them from the methods that they shadow, so a ``CodingProbe`` cannot either. But a call that
    /// resolves to an overload never reaches the container's method for that type.
    @_documentation(visibility: internal)
    public final class ScalarProbe {
        fileprivate enum Call: CaseIterable { case encode, encodeIfPresent, decode, decodeIfPresent }
        fileprivate struct Noted: Error {}

        /// The keys of its containers.
        public enum Key: CodingKey {
            /// The only one.
            case field
        }

        private var calls: [(Call, Any.Type)] = []
        /// Whether the calls for some field have not reached the containers as they were made.
        public private(set) var hasFoundOverload = false

        /// Creates a probe for the fields of one type.
        public init() {}

        /// A container.
        public var encoding: KeyedEncodingContainer<Key> {
            get { KeyedEncodingContainer(Recorder(probe: self)) }
            set {}
        }
        /// A container.
        public var decoding: KeyedDecodingContainer<Key> { KeyedDecodingContainer(Recorder(probe: self)) }

        /// A value of the type that the containers would get for a scalar field.
        public func value<Value: ScalarField>(of _: Value.Type) -> Value { Value() }
        /// The same for an optional.
        public func value<Value: ScalarField>(of _: Value?.Type) -> Value { Value() }
        /// Any scalar, for a field that is none.
        @_disfavoredOverload public func value<Value>(of _: Value.Type) -> UInt128 { 0 }

        /// Call it after `encode`, `encodeIfPresent`, `decode` and `decodeIfPresent` for this value.
        public func checkCalls(for value: some ScalarField) {
            let isPlain = calls.elementsEqual(Call.allCases) { $0.0 == $1 && $0.1 == type(of: value) }
            if !isPlain { hasFoundOverload = true }
            calls = []
        }

        fileprivate func note(_ call: Call, _ type: Any.Type) -> Noted {
            calls.append((call, type))
            return Noted()
        }
    }

    /// Both kinds of container. It notes the calls for scalars, and codes nothing.
    private struct Recorder<Key: CodingKey> {
        let probe: ScalarProbe
        var codingPath: [any CodingKey] { [] }
    }

    extension Recorder: KeyedEncodingContainerProtocol {
        func encode(_: Bool, forKey _: Key) throws { throw probe.note(.encode, Bool.self) }
        func encode(_: String, forKey _: Key) throws { throw probe.note(.encode, String.self) }
        func encode(_: Double, forKey _: Key) throws { throw probe.note(.encode, Double.self) }
        func encode(_: Float, forKey _: Key) throws { throw probe.note(.encode, Float.self) }
        func encode(_: Int, forKey _: Key) throws { throw probe.note(.encode, Int.self) }
        func encode(_: Int8, forKey _: Key) throws { throw probe.note(.encode, Int8.self) }
        func encode(_: Int16, forKey _: Key) throws { throw probe.note(.encode, Int16.self) }
        func encode(_: Int32, forKey _: Key) throws { throw probe.note(.encode, Int32.self) }
        func encode(_: Int64, forKey _: Key) throws { throw probe.note(.encode, Int64.self) }
        func encode(_: Int128, forKey _: Key) throws { throw probe.note(.encode, Int128.self) }
        func encode(_: UInt, forKey _: Key) throws { throw probe.note(.encode, UInt.self) }
        func encode(_: UInt8, forKey _: Key) throws { throw probe.note(.encode, UInt8.self) }
        func encode(_: UInt16, forKey _: Key) throws { throw probe.note(.encode, UInt16.self) }
        func encode(_: UInt32, forKey _: Key) throws { throw probe.note(.encode, UInt32.self) }
        func encode(_: UInt64, forKey _: Key) throws { throw probe.note(.encode, UInt64.self) }
        func encode(_: UInt128, forKey _: Key) throws { throw probe.note(.encode, UInt128.self) }

        func encodeIfPresent(_: Bool?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Bool.self) }
        func encodeIfPresent(_: String?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, String.self) }
        func encodeIfPresent(_: Double?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Double.self) }
        func encodeIfPresent(_: Float?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Float.self) }
        func encodeIfPresent(_: Int?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Int.self) }
        func encodeIfPresent(_: Int8?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Int8.self) }
        func encodeIfPresent(_: Int16?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Int16.self) }
        func encodeIfPresent(_: Int32?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Int32.self) }
        func encodeIfPresent(_: Int64?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Int64.self) }
        func encodeIfPresent(_: Int128?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, Int128.self) }
        func encodeIfPresent(_: UInt?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, UInt.self) }
        func encodeIfPresent(_: UInt8?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, UInt8.self) }
        func encodeIfPresent(_: UInt16?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, UInt16.self) }
        func encodeIfPresent(_: UInt32?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, UInt32.self) }
        func encodeIfPresent(_: UInt64?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, UInt64.self) }
        func encodeIfPresent(_: UInt128?, forKey _: Key) throws { throw probe.note(.encodeIfPresent, UInt128.self) }

        func encode(_: some Encodable, forKey _: Key) {}
        func encodeNil(forKey _: Key) {}
        func nestedContainer<Nested>(keyedBy type: Nested.Type, forKey _: Key) -> KeyedEncodingContainer<Nested> {
            superEncoder().container(keyedBy: type)
        }
        func nestedUnkeyedContainer(forKey _: Key) -> any UnkeyedEncodingContainer { superEncoder().unkeyedContainer() }
        func superEncoder(forKey _: Key) -> any Encoder { superEncoder() }
        func superEncoder() -> any Encoder {
            DigestEncoder(DigestWalk(keepsParts: false) { _ in true }, .of(Key.self), depth: 0, ignoresOrder: false)
        }
    }

    extension Recorder: KeyedDecodingContainerProtocol {
        func decode(_ type: Bool.Type, forKey _: Key) throws -> Bool { throw probe.note(.decode, type) }
        func decode(_ type: String.Type, forKey _: Key) throws -> String { throw probe.note(.decode, type) }
        func decode(_ type: Double.Type, forKey _: Key) throws -> Double { throw probe.note(.decode, type) }
        func decode(_ type: Float.Type, forKey _: Key) throws -> Float { throw probe.note(.decode, type) }
        func decode(_ type: Int.Type, forKey _: Key) throws -> Int { throw probe.note(.decode, type) }
        func decode(_ type: Int8.Type, forKey _: Key) throws -> Int8 { throw probe.note(.decode, type) }
        func decode(_ type: Int16.Type, forKey _: Key) throws -> Int16 { throw probe.note(.decode, type) }
        func decode(_ type: Int32.Type, forKey _: Key) throws -> Int32 { throw probe.note(.decode, type) }
        func decode(_ type: Int64.Type, forKey _: Key) throws -> Int64 { throw probe.note(.decode, type) }
        func decode(_ type: Int128.Type, forKey _: Key) throws -> Int128 { throw probe.note(.decode, type) }
        func decode(_ type: UInt.Type, forKey _: Key) throws -> UInt { throw probe.note(.decode, type) }
        func decode(_ type: UInt8.Type, forKey _: Key) throws -> UInt8 { throw probe.note(.decode, type) }
        func decode(_ type: UInt16.Type, forKey _: Key) throws -> UInt16 { throw probe.note(.decode, type) }
        func decode(_ type: UInt32.Type, forKey _: Key) throws -> UInt32 { throw probe.note(.decode, type) }
        func decode(_ type: UInt64.Type, forKey _: Key) throws -> UInt64 { throw probe.note(.decode, type) }
        func decode(_ type: UInt128.Type, forKey _: Key) throws -> UInt128 { throw probe.note(.decode, type) }

        func decodeIfPresent(_ type: Bool.Type, forKey _: Key) throws -> Bool? { throw optional(type) }
        func decodeIfPresent(_ type: String.Type, forKey _: Key) throws -> String? { throw optional(type) }
        func decodeIfPresent(_ type: Double.Type, forKey _: Key) throws -> Double? { throw optional(type) }
        func decodeIfPresent(_ type: Float.Type, forKey _: Key) throws -> Float? { throw optional(type) }
        func decodeIfPresent(_ type: Int.Type, forKey _: Key) throws -> Int? { throw optional(type) }
        func decodeIfPresent(_ type: Int8.Type, forKey _: Key) throws -> Int8? { throw optional(type) }
        func decodeIfPresent(_ type: Int16.Type, forKey _: Key) throws -> Int16? { throw optional(type) }
        func decodeIfPresent(_ type: Int32.Type, forKey _: Key) throws -> Int32? { throw optional(type) }
        func decodeIfPresent(_ type: Int64.Type, forKey _: Key) throws -> Int64? { throw optional(type) }
        func decodeIfPresent(_ type: Int128.Type, forKey _: Key) throws -> Int128? { throw optional(type) }
        func decodeIfPresent(_ type: UInt.Type, forKey _: Key) throws -> UInt? { throw optional(type) }
        func decodeIfPresent(_ type: UInt8.Type, forKey _: Key) throws -> UInt8? { throw optional(type) }
        func decodeIfPresent(_ type: UInt16.Type, forKey _: Key) throws -> UInt16? { throw optional(type) }
        func decodeIfPresent(_ type: UInt32.Type, forKey _: Key) throws -> UInt32? { throw optional(type) }
        func decodeIfPresent(_ type: UInt64.Type, forKey _: Key) throws -> UInt64? { throw optional(type) }
        func decodeIfPresent(_ type: UInt128.Type, forKey _: Key) throws -> UInt128? { throw optional(type) }

        private func optional(_ type: Any.Type) -> ScalarProbe.Noted { probe.note(.decodeIfPresent, type) }

        var allKeys: [Key] { [] }
        func contains(_: Key) -> Bool { false }
        func decodeNil(forKey _: Key) -> Bool { true }
        func decode<Value: Decodable>(_: Value.Type, forKey _: Key) throws -> Value { throw ScalarProbe.Noted() }
        func nestedContainer<Nested>(keyedBy _: Nested.Type, forKey _: Key) throws -> KeyedDecodingContainer<Nested> {
            throw ScalarProbe.Noted()
        }
        func nestedUnkeyedContainer(forKey _: Key) throws -> any UnkeyedDecodingContainer { throw ScalarProbe.Noted() }
        func superDecoder(forKey _: Key) throws -> any Decoder { throw ScalarProbe.Noted() }
        func superDecoder() throws -> any Decoder { throw ScalarProbe.Noted() }
    }
#endif
