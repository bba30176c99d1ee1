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

    // The calls of the containers stand in the program's code, where its overloads apply as in a synthesized conformance.

    /// Decodes a field.
    @_documentation(visibility: internal) @_disfavoredOverload
    public func decodeField<Value>(
        _ type: Value.Type, required: (Value.Type) throws -> Value, optional _: (Value.Type) throws -> Value?
    ) throws -> Value { try required(type) }

    /// Decodes an optional field.
    @_documentation(visibility: internal)
    public func decodeField<Value>(
        _: Value?.Type, required _: (Value.Type) throws -> Value, optional: (Value.Type) throws -> Value?
    ) throws -> Value? { try optional(Value.self) }

    /// Encodes a field.
    @_documentation(visibility: internal) @_disfavoredOverload
    public func encodeField<Value>(
        _: Value.Type, _ value: Value, required: (Value) throws -> Void, optional _: (Value?) throws -> Void
    ) throws { try required(value) }

    /// Encodes an optional field.
    @_documentation(visibility: internal)
    public func encodeField<Value>(
        _: Value?.Type, _ value: Value?, required _: (Value) throws -> Void, optional: (Value?) throws -> Void
    ) throws { try optional(value) }
#endif
