/// How many threads a host starts for each kind of work. A thread without work sleeps, and costs only its stack.
package struct HostThreads: Equatable, Sendable {
    package let processorCount: Int

    package init(processorCount: Int) { self.processorCount = max(processorCount, 1) }

    /// The event loops for the connections of clients. With few processors there are none: the connections then share the
    /// loop of Raft, which saves thread switches.
    package var clientLoopCount: Int { min(processorCount / 4, 8) }
    /// Even a small machine has four, so that a few state machines that block do not delay the others.
    package var applyingCount: Int { min(max(processorCount, 4), 32) }
    /// Decode the calls of clients, and ask the program's rules.
    package var decodingCount: Int { min(max(processorCount / 2, 2), 16) }
    /// Few, because each snapshot that is being built takes memory and the disk's time.
    package var buildingCount: Int { min(max(processorCount / 4, 2), 4) }
}
