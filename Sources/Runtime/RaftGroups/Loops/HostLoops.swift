package import Raft

/// The loops on which a host and its replicas run.
package struct HostLoops: Sendable {
    /// Runs the host and all its nodes.
    package var loop: any Loop
    package var disk: any Loop
    /// Makes the log's next file; nil to make it when it is needed.
    package var preparation: (any Loop)?
    /// Each returns a loop for one replica: see ``NodeLoops``.
    package var apply, reads, builds: @Sendable () -> any Loop

    package init(
        loop: any Loop, disk: any Loop, preparation: (any Loop)?, apply: @escaping @Sendable () -> any Loop,
        reads: @escaping @Sendable () -> any Loop, builds: @escaping @Sendable () -> any Loop
    ) {
        self.loop = loop
        self.disk = disk
        self.preparation = preparation
        self.apply = apply
        self.reads = reads
        self.builds = builds
    }
}
