public import Raft

/// The result of an entry of a ``HostedApplication``.
public struct HostedOutput<Output: ReplicatedOutput>: ReplicatedOutput {
    // Not one generic enumeration, because each use of its cases would look up their types.
    let content: OutputContent
    /// Nil unless the entry was a command of the program.
    private let value: Output?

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

    public func encode(into bytes: inout [UInt8]) {
        switch content {
        case .bare: break
        case .output(let caller): Envelope.beginOutput(for: caller, in: &bytes)
        case .upkeep, .acknowledgement: Envelope.begin(.upkeep, in: &bytes)
        }
        value?.encode(into: &bytes)
    }

    public init(decoding bytes: ArraySlice<UInt8>) throws {
        switch try Envelope.open(bytes) {
        case nil: self.init(bare: try Output(decoding: bytes))
        case (.upkeep, _)?, (.repair, _)?, (.messages, _)?, (.effects, _)?: self = .upkeep
        case (.command, var rest)?:
            let caller = try Envelope.caller(from: &rest)
            self.init(try Output(decoding: rest.rest), caller: caller)
        }
    }

    @_documentation(visibility: internal)
    public var outputHooks: OutputHooks? {
        guard let value else { return OutputHooks(programValue: ()) }
        return value.outputHooks ?? OutputHooks(programValue: value)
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
