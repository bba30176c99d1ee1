internal import Raft

/// One `raft member` command, run while one node is down or cut off.
struct MemberTrial: Hashable, CustomStringConvertible {
    /// The arguments of `raft member`.
    var order: [String]
    var victim: Int
    /// Whether the node is cut off from the network. Otherwise its process is killed.
    var isCutOff: Bool
    /// Whether the node is demoted to a learner first.
    var isLearner = false

    var description: String {
        "raft member \(order.joined(separator: " ")), with \(isLearner ? "learner" : "node") \(victim) \(isCutOff ? "cut off" : "killed")"
    }

    /// All combinations of a command, a node that is down, and a way in which it is down.
    ///
    /// - Parameters:
    ///   - addresses: the nodes' addresses.
    ///   - closed: an address that refuses connections.
    ///   - silent: an address that does not answer.
    static func all(addresses: [String], closed: String, silent: String, leases: String) -> [MemberTrial] {
        let nodes = Array(1...addresses.count)
        let sets = (1..<(1 << nodes.count)).map { bits in
            nodes.filter { bits >> ($0 - 1) & 1 == 1 }.map(String.init).joined(separator: ",")
        }
        var orders: [[String]] = [
            ["add", "\(nodes.count + 1)", closed], ["add", "\(nodes.count + 1)", silent, "--promote"],
            ["leases", leases], ["leases", "0"],
        ]
        for id in nodes.map(String.init) {
            orders += [["remove", id], ["remove", id, "--force"], ["demote", id], ["demote", id, "--force"]]
            orders += [["promote", id], ["promote", id, "--when-ready"]]
            orders += [["move", id, closed], ["move", id, silent]]
        }
        for set in sets {
            orders += [["replace", set], ["replace", set, "--keep"], ["replace", set, "--force"]]
            orders += [["replace", set, "--redirect"]]
        }
        func beside(_ orders: [[String]], _ victim: Int, isLearner: Bool) -> [MemberTrial] {
            orders.flatMap { order in
                [false, true].map { .init(order: order, victim: victim, isCutOff: $0, isLearner: isLearner) }
            }
        }
        return nodes.flatMap { victim in
            beside(orders, victim, isLearner: false)
                + beside(
                    [
                        ["promote", "\(victim)"], ["promote", "\(victim)", "--force"],
                        ["replace", sets.last ?? ""], ["replace", sets.last ?? "", "--force"],
                    ], victim, isLearner: true)
        }
    }
}

/// The results of all trials.
struct MemberTrialReport {
    var count = 0
    /// The number of commands that succeeded. The others were refused or found no leader.
    var doneCount = 0
    var possibleCount = 0
    var elapsed = Duration.zero
    var failures: [String] = []

    var text: String {
        """
        \(count) of \(possibleCount) commands in \(elapsed.formatted): \(doneCount) succeeded, \(count - doneCount) were refused
        \(failures.isEmpty ? "the cluster accepted writes after each" : failures.joined(separator: "\n"))

        """
    }
}
