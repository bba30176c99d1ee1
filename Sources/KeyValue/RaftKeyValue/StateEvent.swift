/// A change of the state, for its watches.
package enum StateEvent: Sendable {
    /// A batch of commands was applied, up to and including entry `through`. `changes` are its changes in order, as
    /// encoded by ``RaftKeyValueModel/KeyChange``, and `previous` the states that they have replaced, as encoded by
    /// ``RaftKeyValueModel/PreviousEntry``.
    case applied(_ changes: [UInt8], previous: [UInt8], through: UInt64)
    /// The same for a batch that has replaced too much to keep in memory. The replaced states are only in the history.
    case appliedWithoutPrevious(_ changes: [UInt8], through: UInt64)
    /// The state was replaced by a snapshot, or a batch had too many changes to keep in memory. The changes since the
    /// last event are only in the history.
    case replaced(through: UInt64)
}
