/// Encodes and decodes the outputs of a state machine.
package struct OutputCodec<Output>: @unchecked Sendable {
    // @unchecked: the closures capture nothing but types.
    package let append: (Output, inout [UInt8]) -> Void
    package let decode: (ArraySlice<UInt8>) throws -> Output
    /// Hashes an encoded output for a ``Seal``.
    package var hash: (UnsafeRawBufferPointer) -> UInt64 = ReplyHash.of
    /// What the bytes do not show; see ``ReplyPairs``. Nil if that is always 0.
    package var hashOfPairs: ((Output) -> UInt64)?

    package init(
        append: @escaping (Output, inout [UInt8]) -> Void, decode: @escaping (ArraySlice<UInt8>) throws -> Output
    ) {
        self.append = append
        self.decode = decode
    }

    package func encode(_ output: Output) -> [UInt8] {
        var bytes: [UInt8] = []
        append(output, &bytes)
        return bytes
    }

    /// Nil unless the outputs conform to ``ReplicatedOutput``.
    package static var declared: OutputCodec? {
        guard let type = Output.self as? any ReplicatedOutput.Type else { return nil }
        return make(type)
    }

    /// Also covers *plain* outputs, which declare nothing: `Void`, `Codable` values, and a `Result` of such values.
    package static var found: OutputCodec? {
        if let declared { return declared }
        if let codec = OutputCodec<Void>(append: { _, _ in }, decode: { _ in }) as? OutputCodec { return codec }
        if let type = Output.self as? any Codable.Type { return cbor(type) as? OutputCodec }
        return (Output.self as? any ComposedOutput.Type)?.codec as? OutputCodec
    }

    /// The error for a call that needs a codec, if none is ``found``.
    package static var missing: RaftError {
        RaftError(.invalidConfiguration, "the output \(Output.self) cannot be encoded; make it Codable")
    }

    /// `Known` is `Output`. Casting the codec saves a cast of each value.
    private static func make<Known: ReplicatedOutput>(_: Known.Type) -> OutputCodec? {
        var codec = OutputCodec<Known>(append: { $0.encode(into: &$1) }, decode: { try Known(decoding: $0) })
        // These are not CBOR, and may be long.
        if Known.self == String.self || Known.self == [UInt8].self { codec.hash = { StableHash.of($0) } }
        // An optional writes nil as one byte. It may have taken the place of `Void`.
        if Known.self is any ExpressibleByNilLiteral.Type {
            codec.hash = { $0.elementsEqual([0]) ? 0 : ReplyHash.of($0) }
        }
        func erased<Same: ErasedOutput>(_: Same.Type) -> (Known) -> UInt64 {
            { exactCast($0, as: Same.self).hashOfPairs }
        }
        if let type = Known.self as? any ErasedOutput.Type { codec.hashOfPairs = erased(type) }
        if Known.self is any Codable.Type { codec.findPairs() }
        if Known.self is any Codable.Type || Known.self is AnyClass { codec.ignoreObjects() }
        return codec as? OutputCodec
    }

    fileprivate mutating func findPairs() {
        guard TypeShape.of(Output.self).holdsListedPairs else { return }
        hashOfPairs = { output in (output as? any Encodable).map { ReplyPairs.hash(of: $0) } ?? 0 }
    }

    /// Outputs are encoded at the end of a run, when later commands may have changed an object. Runs end elsewhere on each
    /// member, so such an output is not hashed.
    fileprivate mutating func ignoreObjects() {
        if TypeShape.of(Output.self).holdsObjects { hash = { _ in 0 } }
    }
}

private func cbor<Value: Codable>(_: Value.Type) -> Any {
    var codec = OutputCodec<Value> { value, bytes in
        write(value, as: .output, into: &bytes)
    } decode: { bytes in
        try read(Value.self, as: .output, from: bytes)
    }
    codec.findPairs()
    codec.ignoreObjects()
    return codec
}

/// An output that contains another one, and so needs the codec of that.
package protocol ComposedOutput {
    /// An `OutputCodec` of this type; nil if its value cannot be encoded.
    static var codec: Any? { get }
}

/// A byte says which case it is, and its value follows.
extension Result: ComposedOutput where Failure: Codable {
    package static var codec: Any? {
        guard let success = OutputCodec<Success>.found else { return nil }
        var codec = OutputCodec<Self> { result, bytes in
            switch result {
            case .success(let value):
                bytes.append(0)
                success.append(value, &bytes)
            case .failure(let failure):
                bytes.append(1)
                write(failure, as: .output, into: &bytes)
            }
        } decode: { bytes in
            switch bytes.first {
            case 0: .success(try success.decode(bytes.dropFirst()))
            case 1: .failure(try read(Failure.self, as: .output, from: bytes.dropFirst()))
            default: throw RaftError(.corrupt, "\(bytes.count) bytes are no \(Self.self)")
            }
        }
        if success.hashOfPairs != nil || TypeShape.of(Failure.self).holdsListedPairs {
            codec.hashOfPairs = { result in
                switch result {
                case .success(let value): success.hashOfPairs?(value) ?? 0
                case .failure(let failure): ReplyPairs.hash(of: failure)
                }
            }
        }
        if Success.self is any Codable.Type { codec.ignoreObjects() }
        return codec
    }
}
