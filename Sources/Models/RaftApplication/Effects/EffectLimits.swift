/// How the leader runs an effect: see ``ReplicatedApplication/limits(of:)``.
public struct EffectLimits: Hashable, Sendable {
    /// Effects with the same name share their slots, and never wait for others.
    public var queue: String
    /// How many effects of the queue may run at once in a group, at least 1; nil for the limit of the node or host. Give all
    /// effects of a queue the same.
    public var maximumConcurrent: Int?
    /// The effect is given up after this many failed attempts of one leader. At least 1; nil for no limit.
    public var maximumAttempts: Int?
    /// The version of your program that has added ``maximumAttempts`` and its `gaveUp`; nil for that of the running release.
    ///
    /// An effect that has no attempt left waits until this version is in use, and is given up then.
    public var requiredVersion: UInt32?

    public init(queue: String = "", maximumConcurrent: Int? = nil, maximumAttempts: Int? = nil) {
        self.queue = queue
        self.maximumConcurrent = maximumConcurrent
        self.maximumAttempts = maximumAttempts
    }

    public init(queue: String = "", maximumConcurrent: Int? = nil, maximumAttempts: Int?, requiredVersion: UInt32?) {
        self.init(queue: queue, maximumConcurrent: maximumConcurrent, maximumAttempts: maximumAttempts)
        self.requiredVersion = requiredVersion
    }
}
