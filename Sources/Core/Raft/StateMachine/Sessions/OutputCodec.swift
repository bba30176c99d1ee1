/// Encodes and decodes the outputs of a state machine.
package struct OutputCodec<Output>: @unchecked Sendable {
    // @unchecked: the closures capture nothing but types.
    package let append: (Output, inout [UInt8]) -> Void
    package let decode: (ArraySlice<UInt8>) throws -> Output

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

    /// Also covers *plain* outputs, which declare nothing: `Void`, and with RaftCodable those that are `Codable`.
    package static var found: OutputCodec? {
        if let declared { return declared }
        if let codec = OutputCodec<Void>(append: { _, _ in }, decode: { _ in }) as? OutputCodec { return codec }
        return (CodableOutputs.self as? any CodableOutputCoding.Type)?.codec(for: Output.self)
    }

    /// `Known` is `Output`. Casting the codec saves a cast of each value.
    private static func make<Known: ReplicatedOutput>(_: Known.Type) -> OutputCodec? {
        OutputCodec<Known>(append: { $0.encode(into: &$1) }, decode: { try Known(decoding: $0) }) as? OutputCodec
    }
}

/// RaftCodable makes this type conform to ``CodableOutputCoding``. So a node finds the coder if the program has linked it,
/// also on a member that never writes, and this module need not depend on it.
package enum CodableOutputs {}

package protocol CodableOutputCoding {
    /// Nil unless the type is `Codable`, or a `Result` of such types.
    static func codec<Output>(for type: Output.Type) -> OutputCodec<Output>?
}
