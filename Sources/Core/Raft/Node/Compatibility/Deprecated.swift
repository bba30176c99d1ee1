// Tools of this package's own modules, which were public. Programs that use them keep compiling, with a warning that
// names what to use instead. The documentation does not list the types behind these names.

/// A value that is protected by a lock.
@available(*, deprecated, message: "use Mutex of the module Synchronization")
public typealias Lock<Value> = Locked<Value>

/// A queue of messages that any thread may fill.
@available(*, deprecated, message: "use AsyncStream")
public typealias Mailbox<Message: Sendable> = MessageQueue<Message>

/// Counts whether a majority of each set of voters agrees.
@available(*, deprecated, message: "use NodeStatus.failureTolerance or ClusterConfiguration.voterSets")
public typealias Quorum = VoterQuorum

/// The layout of a log entry in memory, on disk and on the wire.
@available(*, deprecated, message: "use EntryBatch.byteCount")
public typealias EntryRecord = EntryFormat
