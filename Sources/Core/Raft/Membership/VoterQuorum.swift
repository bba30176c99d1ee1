/// Finds what a majority of voters agrees on. In a joint configuration a decision needs a majority of the old voters
/// *and* a majority of the new ones, so each set is counted separately (§6).
package struct VoterQuorum: Sendable {
    private let sets: [[NodeID]]
    /// - Parameter configuration: The configuration whose voters decide.
    package init(_ configuration: ClusterConfiguration) { sets = configuration.voterSets }

    /// Returns how many voters form a majority in a set of `count`.
    package static func majority(of count: Int) -> Int { count / 2 + 1 }

    /// Whether the voters for which `agrees` returns true form a quorum. Nodes that do not vote are not counted.
    package func isReached(where agrees: (NodeID) -> Bool) -> Bool {
        sets.allSatisfy { set in set.count(where: agrees) >= Self.majority(of: set.count) }
    }

    /// Whether a voter that does not reach these members could be elected.
    package func isReached(without missing: [NodeID]) -> Bool { isReached { !missing.contains($0) } }

    /// Whether a quorum can no longer be reached, given the voters that have refused.
    package func isLost(where refuses: (NodeID) -> Bool) -> Bool {
        sets.contains { set in set.count - set.count(where: refuses) < Self.majority(of: set.count) }
    }

    /// Returns the greatest value that a quorum has reached: the lowest, over all sets, of the value that a majority
    /// has reached.
    package func agreed<Value: Comparable>(_ value: (NodeID) -> Value) -> Value {
        var least: Value?
        for set in sets {
            // Each step calls this several times, so it must not allocate memory.
            let reached = withUnsafeTemporaryAllocation(of: Value.self, capacity: set.count) { buffer in
                var values = buffer
                defer { values.deinitialize() }
                for (at, id) in set.enumerated() { values.initializeElement(at: at, to: value(id)) }
                values.sort(by: >)
                return values[Self.majority(of: set.count) - 1]
            }
            least = least.map { min($0, reached) } ?? reached
        }
        // A configuration has at least one set, and no set is empty: its initialiser checks that.
        return least!
    }

    /// The same for other modules, which would otherwise sort with generic code.
    package func agreedNumber(_ value: (NodeID) -> Int64) -> Int64 { agreed(value) }
}
