public import ArgumentParser
internal import RaftCommandLine
internal import RaftStorage

/// The flags of `serve`, for a program that has its own `main`.
///
/// Add `@OptionGroup var flags: NodeFlags` to your command, or call `NodeFlags.parseOrExit()`. Then pass them to
/// `RaftNodeService.init(machine:flags:configure:logger:)`.
public struct NodeFlags: ParsableArguments, Sendable {
    enum Choice: FlagChoice {
        static let kind = NodeStart.Starter.program
        /// The program decides about its log, its end and its state machine.
        static let omittedFlags: Set = ["--log-level", "--log-format", "--stop-on-eof", "--witness"]
    }

    @OptionGroup var table: TableFlags<Choice>

    /// Only for ArgumentParser, which fills the flags in.
    public init() {}
}
