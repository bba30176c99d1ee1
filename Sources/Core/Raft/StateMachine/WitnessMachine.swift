/// The state machine of a witness: a voter that keeps no data.
///
/// A witness stores the term, its vote, and which entries exist, but neither commands nor state. It breaks the tie between
/// two data centers: with it, either of them can continue without the other. It never leads.
///
/// A node with this state machine is a witness; nothing else has to be set. The other members notice it by themselves.
///
/// As long as a majority of the voters with data answers, every acknowledged entry is on the disks of a majority of them. Only
/// if too few answer does the witness count. If the last member with such an entry is then lost, too, the witness prevents
/// the others from continuing without it.
public struct WitnessMachine: InMemoryStateMachine {
    /// A command of another state machine, which a witness neither reads nor proposes.
    public struct Command: ReplicatedCommand {
        public func encode(into bytes: inout [UInt8]) {}
        public init(decoding bytes: ArraySlice<UInt8>) {}
    }

    public init() {}
    public static var execution: StateMachineExecution { .inline }
    public static var sessions: SessionSupport { .none }
    public static var makesSnapshots: Bool { true }
    public mutating func apply(_ command: Command, at id: LogID) {}
    public mutating func snapshot() -> StateSnapshot { StateSnapshot { _ in } }
    public mutating func restore(_ contents: inout SnapshotContents, through last: LogID) {}
}
