public import Raft

extension TestCluster {
    /// Creates a cluster that runs the release `old`, and holds its version until ``raiseVersion()``.
    ///
    /// The test uses the types of `new`. For nodes with `old`, commands, outputs, effects and snapshots are converted
    /// through their encodings. The methods throw if the releases have different states after an idle second, or if a node
    /// refuses its data.
    public convenience init<Old: StateMachine>(
        seed: UInt64 = 1, nodeCount: Int = 3, configure: (inout Configuration) -> Void = { _ in },
        from old: TestRelease<Old>, to new: TestRelease<Machine>
    ) throws {
        guard old.version <= new.version, Old.makesSnapshots, Machine.makesSnapshots else {
            throw RaftError(
                .invalidConfiguration,
                "both releases must make snapshots, and version \(new.version) must not be below \(old.version)")
        }
        let upgrade = TestUpgrade()
        let guest = TestGuest<Machine> { try upgrade.makeMember($0, $1, old: old, new: new) }
        guest.upgrade = upgrade
        try self.init(
            seed, nodeCount,
            {
                $0.raisesClusterVersion = false
                configure(&$0)
            }, guest)
        let outline = new.outline("new")
        let earlier = old.outline("old").encoded
        let objections = outline.flaws(after: earlier, hasData: true) + (outline.objections(to: earlier) ?? [])
        do {
            _ = try objections.judge(
                "the later release would not start", remedy: "Use optional properties without a value, and a migration",
                settings)
        } catch { upgrade.refusal = error }
    }

    /// Restarts a node with the later release. About three seconds pass.
    public func upgrade(_ node: NodeID) throws {
        if let refusal = guest.upgrade?.refusal { throw refusal }
        try replace(node) { $0.insert(node) }
    }

    /// Restarts a node with the earlier release. It refuses to start once the version has risen above its own.
    public func downgrade(_ node: NodeID) throws { try replace(node) { $0.remove(node) } }

    /// Raises the version of the program to what all nodes run, as `raft program version` does. All of them must run.
    public func raiseVersion() throws {
        _ = try leader()
        // The leader must have heard the version of each node.
        try advance(by: .seconds(1))
        let version = members.compactMap { guest.upgrade?.versions[$0] }.min() ?? settings.applicationVersion
        try change(.programVersion(version))
    }

    private func replace(_ node: NodeID, _ update: (inout Set<NodeID>) -> Void) throws {
        guard let upgrade = guest.upgrade else {
            throw RaftError(.invalidConfiguration, "this cluster has one release; create it with `from:` and `to:`")
        }
        // The node marks its state once a second.
        try advance(by: .milliseconds(1200))
        update(&upgrade.upgraded)
        try restart(node)
        try advance(by: .seconds(2))
    }
}
