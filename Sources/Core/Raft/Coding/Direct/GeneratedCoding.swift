#if Macros
    /// Makes a `Codable` struct or enum faster to encode and decode. It needs the trait `Macros`.
    ///
    /// ```swift
    /// @GeneratedCoding struct Line: Codable { var product: String, quantity: Int }
    /// ```
    ///
    /// Adding or removing it changes neither the bytes nor the JSON, so members may differ in it. A marked type may hold
    /// unmarked ones, and the reverse.
    ///
    /// It writes the conformance that the compiler would, and follows `CodingKeys` in the type's body. A type with any other
    /// coding does not compile with it: see `docs/library/state-machines.md`.
    @attached(extension, conformances: GeneratedCodable, names: arbitrary)
    public macro GeneratedCoding() = #externalMacro(module: "RaftMacros", type: "GeneratedCodingMacro")

    // A macro cannot tell whether a type is an optional. Overloads can.

    /// Returns the type of a field. The closure is not called.
    @_documentation(visibility: internal)
    public func typeOfField<Owner, Value>(_: (Owner) -> Value) -> Value.Type { Value.self }

    @_documentation(visibility: internal)
    extension KeyedDecodingContainer {
        /// Decodes a field as a synthesized conformance does.
        public func decodeField<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try decode(type, forKey: key)
        }

        /// Decodes an optional field as a synthesized conformance does.
        public func decodeField<Value: Decodable>(_: Value?.Type, forKey key: Key) throws -> Value? {
            try decodeIfPresent(Value.self, forKey: key)
        }
    }

    @_documentation(visibility: internal)
    extension KeyedEncodingContainer {
        /// Encodes a field as a synthesized conformance does.
        public mutating func encodeField<Value: Encodable>(_ value: Value, forKey key: Key) throws {
            try encode(value, forKey: key)
        }

        /// Encodes an optional field as a synthesized conformance does.
        public mutating func encodeField<Value: Encodable>(_ value: Value?, forKey key: Key) throws {
            try encodeIfPresent(value, forKey: key)
        }
    }
#endif
