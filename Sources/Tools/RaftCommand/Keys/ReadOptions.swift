internal import ArgumentParser
internal import RaftClient

/// The consistency of a read. At most one option may be given; without any, reads are linearizable.
struct ReadOptions: ParsableArguments {
    @Flag(help: "Read what the nearest node that answers has applied. Needs no leader; the result may be stale.")
    var local = false
    @Flag(help: "Let the leader answer by its lease, which relies on the nodes' clocks. See `raft member leases`.")
    var lease = false
    @Option(
        help: ArgumentHelp(
            "Accept a result that is at most this old, such as 200ms. Any node that is up to date enough may answer.",
            valueName: "time"), transform: { try TimeArgument(parsing: $0) })
    var noOlderThan: TimeArgument?
    @Option(
        help: ArgumentHelp(
            "Wait until the node that answers has applied this revision, such as that of an earlier put.",
            valueName: "revision"))
    var atLeast: UInt64?

    func validate() throws {
        let given = [
            local ? "--local" : nil, lease ? "--lease" : nil, noOlderThan.map { _ in "--no-older-than" },
            atLeast.map { _ in "--at-least" },
        ].compactMap { $0 }
        if given.count > 1 {
            throw ValidationError("\(given.joined(separator: " and ")) exclude each other; give one of them")
        }
    }

    var consistency: Consistency {
        if local { return .local }
        if lease { return .lease }
        if let noOlderThan { return .noOlderThan(noOlderThan.duration) }
        return atLeast.map { .atLeast(revision: $0) } ?? .linearizable
    }
}
