internal import RaftProcess

/// What a node serves besides its members and administrators. By default, nothing.
///
/// It also has the properties of `ProcessOptions`: `metrics`, `health`, `audit`, `backup`, `peerListener`, `limits`, `rejoins`,
/// `maximumRejoinCount` and `changesProcess`.
@dynamicMemberLookup
public struct NodeOptions<Machine: StateMachine>: Sendable {
    /// Which commands and queries clients may send.
    public var clients = ClientRules<Machine>()
    package var process = ProcessOptions()

    public init() {}

    /// Reads or sets one of the options that every process has.
    public subscript<Value>(dynamicMember option: WritableKeyPath<ProcessOptions, Value>) -> Value {
        get { process[keyPath: option] }
        set { process[keyPath: option] = newValue }
    }
}
