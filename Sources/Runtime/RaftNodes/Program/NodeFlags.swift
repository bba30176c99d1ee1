public import ArgumentParser
internal import RaftCommandLine
internal import RaftStorage

/// The flags of `serve`, for a program that has its own `main`.
///
/// Add `@OptionGroup var flags: NodeFlags` to your command, or call `NodeFlags.parseOrExit()`. Then pass them to
/// `RaftNodeService.init(machine:flags:configure:logger:)`.
public struct NodeFlags: ParsableArguments, CustomReflectable, Sendable {
    private enum Choice: FlagChoice {
        static let kind = NodeStart.Starter.program
        /// The program decides about its log, its end and its state machine.
        static let omittedFlags: Set = ["--log-level", "--log-format", "--stop-on-eof", "--witness"]
    }

    /// The text of each flag that was given.
    private(set) var given: [String: String] = [:]

    /// No flags.
    public init() {}

    /// For ArgumentParser, which reads the flags by decoding.
    public init(from decoder: any Decoder) throws { given = try Choice.readFlags(from: decoder) }

    /// For ArgumentParser, which finds the flags by reflection.
    public var customMirror: Mirror { Mirror(self, children: Choice.optionGroups) }
}
