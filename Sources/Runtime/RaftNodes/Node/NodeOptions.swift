internal import RaftProcess

/// What a node serves besides its members and administrators. By default, nothing.
///
/// It also has the properties of `ProcessOptions`: `metrics`, `health`, `audit`, `backup`, `peerListener`, `limits`, `rejoins`,
/// `maximumRejoinCount` and `changesProcess`.
@dynamicMemberLookup
public struct NodeOptions<Machine: StateMachine>: Sendable {
    /// Reads numbers from the state.
    public typealias Gauges = @Sendable (borrowing Machine) -> [StateGauge]

    /// Which commands and queries clients may send.
    public var clients = ClientRules<Machine>()
    /// Gauges for the `metrics` address, or without one for the program's backend of swift-metrics. Every member calls it every
    /// 10 s on the state machine's thread, so keep it short. A gauge that it no longer returns disappears.
    public var gauges: Gauges?
    package var process = ProcessOptions()

    public init() {}

    /// Reads or sets one of the options that every process has.
    public subscript<Value>(dynamicMember option: WritableKeyPath<ProcessOptions, Value>) -> Value {
        get { process[keyPath: option] }
        set { process[keyPath: option] = newValue }
    }
}
