/// A requested membership change and its caller.
struct PendingMembershipChange: Sendable {
    var request: ConfigurationRequest
    /// Whether the caller waits until an added learner has caught up.
    var isBlocking = false
    /// If set, the change is refused unless this entry was the last to change the members. Bindings of incarnations do
    /// not count.
    var ifUnchangedSince: LogID?
    /// Whether to make the change even if too few of the next voters respond.
    var isForced = false
    /// How long the caller waits, or nil if there is no limit.
    var timeout: Duration?
    var call: PendingCompletion
    /// Until when the change waits for a learner; nil until it has had to.
    var learnerDeadline: Instant?
}
