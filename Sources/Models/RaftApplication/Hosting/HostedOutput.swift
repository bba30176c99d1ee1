internal import Raft

/// The result of an entry of a ``HostedApplication``.
package struct HostedOutput<Output: Sendable>: Sendable {
    // Not one generic enumeration, because each use of its cases would look up their types.
    let content: OutputContent
    /// Nil unless the entry was a command of the program.
    let value: Output?

    @inline(__always)
    init(_ value: Output, caller: String?) {
        content = .output(caller: caller)
        self.value = value
    }

    init(bare value: Output) {
        content = .bare
        self.value = value
    }

    /// For an entry of the library itself.
    init(acknowledgement: Acknowledgement?) {
        content = acknowledgement.map { .acknowledgement($0) } ?? .upkeep
        value = nil
    }

    static var upkeep: Self { Self(acknowledgement: nil) }

    func output(for caller: String?) throws(RaftError) -> Output {
        if case .output(let own) = content, own != caller { throw Envelope.foreignSession }
        guard let value else { throw Envelope.foreignSession }
        return value
    }
}

extension HostedOutput: ComposedOutput {
    package static var codec: Any? {
        guard let own = OutputCodec<Output>.found else { return nil }
        var codec = OutputCodec<Self> { output, bytes in
            switch output.content {
            case .bare: break
            case .output(let caller): Envelope.beginOutput(for: caller, in: &bytes)
            case .upkeep, .acknowledgement: Envelope.begin(.upkeep, in: &bytes)
            }
            if let value = output.value { own.append(value, &bytes) }
        } decode: { bytes in
            switch try Envelope.open(bytes) {
            case nil: return Self(bare: try own.decode(bytes))
            case (.upkeep, _)?, (.repair, _)?, (.messages, _)?, (.effects, _)?: return .upkeep
            case (.command, var rest)?:
                let caller = try Envelope.caller(from: &rest)
                return Self(try own.decode(rest.rest), caller: caller)
            }
        }
        codec.hash = { own.hash(Envelope.value(ofOutput: $0)) }
        if let hash = own.hashOfPairs { codec.hashOfPairs = { $0.value.map(hash) ?? 0 } }
        return codec
    }
}

/// What a ``HostedOutput`` is the result of.
enum OutputContent {
    case bare
    /// With its caller, because a session returns a stored reply to whoever knows its numbers.
    case output(caller: String?)
    case upkeep
    /// Never stored or forwarded.
    case acknowledgement(Acknowledgement)
}
