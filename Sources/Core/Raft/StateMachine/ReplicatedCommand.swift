/// A command of a state machine, stored as bytes in the log.
///
/// The encoding must not depend on the process: no hash order, no addresses. Every encoding that was ever written must
/// stay decodable, because old logs may still hold it.
public protocol ReplicatedCommand: Sendable, CommandForms {
    /// Appends the encoded command to `bytes`.
    func encode(into bytes: inout [UInt8])
    /// - Throws: If the bytes are not a valid command. When this happens for a committed entry, the node stops.
    init(decoding bytes: ArraySlice<UInt8>) throws

    /// Whether every value of this type can be decoded from what ``encode(into:)`` writes for it.
    ///
    /// A command that cannot be decoded would stop every member. The node therefore decodes each command once before it
    /// proposes it, and rejects the command if that throws. Return true to skip this check if no value of the type is
    /// lost in encoding, as a NaN would be in JSON. The default is false.
    var isCertainlyDecodable: Bool { get }

    /// The version of your program that can apply this command (``Configuration/applicationVersion``). The default is 0: every
    /// version can.
    ///
    /// A command, or a field of one, that was added later returns the version that added it. It is refused with
    /// ``RaftError/Code/unsupportedByMembers`` until every member can apply it.
    var requiredVersion: UInt32 { get }

    /// For the commands of this library. Leave it nil.
    @_documentation(visibility: internal)
    static var commandHooks: CommandHooks? { get }
}

extension ReplicatedCommand {
    public var isCertainlyDecodable: Bool { false }
    public var requiredVersion: UInt32 { 0 }
    @_documentation(visibility: internal)
    public static var commandHooks: CommandHooks? { nil }
}
