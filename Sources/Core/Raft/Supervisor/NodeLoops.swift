/// The threads that a node runs on. All actors of a node share `loop`. Work that may block has loops of its own.
public struct NodeLoops: Sendable {
    /// Runs the node's roles, replication streams and timers, and the callbacks of the transport.
    public var loop: any Loop
    /// Writes the log.
    public var disk: any Loop
    /// Runs the state machine, unless it is inline.
    public var apply: any Loop
    /// Reads old entries, and reads and writes snapshots that are transferred.
    public var reads: any Loop
    /// Builds snapshots. It is busy for as long as a build takes.
    public var builds: any Loop
    /// Called once for each node that uses these loops, when it has ended and no longer needs them.
    public var release: @Sendable () -> Void
    /// Counts the nodes that use these threads, so that the threads end with the last one. Nil if the threads are
    /// managed elsewhere.
    private var users: Users?

    public init(
        loop: any Loop, disk: any Loop, apply: any Loop, reads: any Loop, builds: (any Loop)? = nil,
        release: @escaping @Sendable () -> Void = {}
    ) {
        self.loop = loop
        self.disk = disk
        self.apply = apply
        self.reads = reads
        self.builds = builds ?? reads
        self.release = release
    }

    /// Creates five threads. They end with the node, or with the last one if several nodes share them.
    public static func threads(name: String = "raft") -> NodeLoops {
        let loop = ThreadLoop(name: name)
        return with(loop, name: name, ending: [loop])
    }

    /// Uses an existing loop, such as an event loop, which outlives the node. Creates four more threads, which end with
    /// the node, or with the last one if several nodes share them.
    public static func with(_ loop: any Loop, name: String = "raft") -> NodeLoops {
        with(loop, name: name, ending: [])
    }

    private static func with(_ loop: any Loop, name: String, ending others: [ThreadLoop]) -> NodeLoops {
        let own = [
            ThreadLoop(name: "\(name)-disk"), ThreadLoop(name: "\(name)-apply"),
            ThreadLoop(name: "\(name)-read", isBackground: true),
            // Not in the background: while a snapshot reads a view of the state, old versions of changed data must be
            // kept.
            ThreadLoop(name: "\(name)-snap"),
        ]
        let users = Users()
        var loops = NodeLoops(loop: loop, disk: own[0], apply: own[1], reads: own[2], builds: own[3]) {
            if users.leave() { for loop in own + others { loop.stop() } }
        }
        loops.users = users
        return loops
    }

    /// Registers one more node as a user of these loops.
    ///
    /// - Throws: ``RaftError/Code/invalidConfiguration`` if the loops have already ended with an earlier node.
    func join() throws(RaftError) {
        guard users?.join() ?? true else {
            throw RaftError(
                .invalidConfiguration,
                "these NodeLoops ended with the node that used them; create new ones for each node")
        }
    }

    private final class Users: Sendable {
        private let state = Locked<(count: Int, hasEnded: Bool)>((0, false))

        func join() -> Bool {
            state.withLock { state in
                if !state.hasEnded { state.count += 1 }
                return !state.hasEnded
            }
        }

        /// Removes a user. Returns whether it was the last one.
        func leave() -> Bool {
            state.withLock { state in
                state.count -= 1
                guard state.count <= 0, !state.hasEnded else { return false }
                state.hasEnded = true
                return true
            }
        }
    }
}
