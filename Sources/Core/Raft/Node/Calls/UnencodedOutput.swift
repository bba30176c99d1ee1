/// The output of a command in a batch. It refers to the outputs of its run, and so needs no memory of its own.
package struct UnencodedOutput: Sendable {
    let run: any EncodingOutputs
    let position: Int

    /// Encodes the output. That runs the program's code, so the caller chooses the thread.
    package func callAsFunction() -> Result<[UInt8], RaftError> { run.encoded(at: position) }

    /// Returns nil unless the type is that of the state machine's outputs.
    package func value<Output: Sendable>(as _: Output.Type) -> Output? {
        (run as? RunOutputs<Output>)?.outputs[position]
    }
}

/// Hides the type of ``RunOutputs``.
protocol EncodingOutputs: AnyObject, Sendable {
    func encoded(at position: Int) -> Result<[UInt8], RaftError>
}

final class RunOutputs<Output: Sendable>: EncodingOutputs {
    typealias Encode = @Sendable (Output) -> Result<[UInt8], RaftError>

    let outputs: [Output]
    private let encode: Encode

    init(_ outputs: [Output], encode: @escaping Encode) {
        self.outputs = outputs
        self.encode = encode
    }

    func encoded(at position: Int) -> Result<[UInt8], RaftError> { encode(outputs[position]) }
}
