#if Macros
    /// Lets the compiler refuse `@GeneratedCoding` on a type whose coding the macro cannot see.
    ///
    /// The macro writes calls that never run. Each can resolve to one of our overloads, which returns ``Usual``. A program's own
    /// implementation is a better match, or an equal one, and then the code does not compile.
    @_documentation(visibility: internal)
    public struct CodingProbe {
        /// The result of our overloads. It also stands for a scalar, whose overloads in the standard library would win.
        public struct Usual: Codable {}
        /// Selects our overloads of the containers.
        public struct Key: CodingKey {
            public var stringValue: String { "" }
            public var intValue: Int? { nil }
            public init?(stringValue: String) { nil }
            public init?(intValue: Int) { nil }
        }

        /// A probe cannot exist.
        private let nothing: Never

        /// An encoder and a decoder.
        public var coder: any ProbingCoder { switch nothing {} }
        /// A key.
        public var key: Key { switch nothing {} }
        /// A container.
        public var encoding: KeyedEncodingContainer<Key> {
            get { switch nothing {} }
            nonmutating set {}
        }
        /// A container.
        public var decoding: KeyedDecodingContainer<Key> { switch nothing {} }

        /// A value of the type that the containers would get for a field.
        public func value<Value>(of _: Value.Type) -> Value { switch nothing {} }
        /// The same for an optional.
        public func value<Value>(of _: Value?.Type) -> Value { switch nothing {} }
        /// The same for a scalar.
        public func value<Value: ScalarField>(of _: Value.Type) -> Usual { switch nothing {} }
        /// The same for an optional scalar.
        public func value<Value: ScalarField>(of _: Value?.Type) -> Usual { switch nothing {} }

        /// Accepts the results of our overloads.
        public func checkField(_: inout (Usual, Usual, Usual, Usual)) {}
        /// Refuses all others.
        @available(*, unavailable, message: "an overload changes how a field is coded; remove @GeneratedCoding")
        public func checkField<Results>(_: inout Results) {}

        /// Accepts the results of our overloads.
        public func checkType<Value>(_: inout (Usual, Value?)) {}
        /// Refuses all others.
        @available(*, unavailable, message: "this type inherits its coding; remove @GeneratedCoding")
        public func checkType<Results>(_: inout Results) {}
    }

    /// Selects our overloads of `encode(to:)` and `init(from:)`. Nothing conforms to it.
    @_documentation(visibility: internal)
    public protocol ProbingCoder: Encoder, Decoder {}

    // The optional makes these worse matches than an inherited implementation, but better ones than the macro's, which is
    // disfavored.
    @_documentation(visibility: internal)
    extension GeneratedCodable {
        /// See ``CodingProbe``.
        public func encode(to _: (any ProbingCoder)?) throws -> CodingProbe.Usual { .init() }
        /// See ``CodingProbe``.
        public init?(from _: (any ProbingCoder)?) throws { nil }
    }

    @_documentation(visibility: internal)
    extension KeyedEncodingContainer<CodingProbe.Key> {
        /// See ``CodingProbe``.
        public mutating func encode<Value: Encodable>(_: Value, forKey _: Key) throws -> CodingProbe.Usual { .init() }
        /// See ``CodingProbe``.
        public mutating func encodeIfPresent<Value: Encodable>(_: Value?, forKey _: Key) throws -> CodingProbe.Usual {
            .init()
        }
    }

    @_documentation(visibility: internal)
    extension KeyedDecodingContainer<CodingProbe.Key> {
        /// See ``CodingProbe``.
        public func decode<Value: Decodable>(_: Value.Type, forKey _: Key) throws -> CodingProbe.Usual { .init() }
        /// See ``CodingProbe``.
        public func decodeIfPresent<Value: Decodable>(_: Value.Type, forKey _: Key) throws -> CodingProbe.Usual {
            .init()
        }
    }

    /// A type for which the standard library's containers have overloads.
    @_documentation(visibility: internal)
    public protocol ScalarField {
        /// Any value.
        init()
    }

    extension Bool: ScalarField {}
    extension String: ScalarField {}
    extension Double: ScalarField {}
    extension Float: ScalarField {}
    extension Int: ScalarField {}
    extension Int8: ScalarField {}
    extension Int16: ScalarField {}
    extension Int32: ScalarField {}
    extension Int64: ScalarField {}
    extension Int128: ScalarField {}
    extension UInt: ScalarField {}
    extension UInt8: ScalarField {}
    extension UInt16: ScalarField {}
    extension UInt32: ScalarField {}
    extension UInt64: ScalarField {}
    extension UInt128: ScalarField {}
#endif
