/// `raft group recover --lost`: recovers every group that has lost its majority with some hosts.
///
/// The command does not compare logs. It asks the survivors of a group in turn, and all but the right one refuse.
struct ServiceRecovery {
    struct Step: Equatable {
        var name: String
        /// The remaining hosts that have a replica, in the order of their ids.
        var survivors: [NodeID]
    }

    let lost: [NodeID]
    let acceptsLoss: Bool
    let options: ClientOptions

    func run() async throws {
        let timeout = max(options.timeout.duration, .seconds(30))
        let count = try await options.withAdmin(saysWaiting: false) { client, context in
            let table = try await GroupTable(client, context)
            let steps = try Self.steps(without: lost, in: table)
            let errors = await EachGroup.run(steps.map(\.name)) { position in
                let step = steps[position]
                let host = try await Self.recover(step) { host in
                    guard let endpoint = table.endpoint(of: host) else {
                        throw RaftClientError(.unavailable, "host \(host) did not answer")
                    }
                    try await client.change(
                        .recover(step.name, acceptsLoss: acceptsLoss), at: endpoint, timeout: timeout)
                }
                return "recovered on host \(host)"
            }
            try EachGroup.check(
                errors, of: steps.count, done: "recovered", advice: "repeat the command for the others")
            if let rest = Self.rest(in: table) {
                throw Failure(.unknown, "\(steps.count) groups are recovered, but \(rest)")
            }
            return steps.count
        }
        try Group.say("\(count) groups are recovered, each with one voter", options)
    }

    /// - Throws: for an unknown id, if another host is silent, or if a lost one still runs.
    static func steps(without lost: [NodeID], in table: GroupTable) throws(Failure) -> [Step] {
        try table.checkExistence(of: lost)
        if let silence = table.silence(besides: lost) {
            throw Failure(
                .refused,
                "\(silence), and may hold writes that a recovery would lose; start every host that can run, and name all others in --lost"
            )
        }
        var survivors: [String: [NodeID]] = [:]
        for list in table.lists where !lost.contains(list.host) {
            for replica in list.replicas { survivors[replica.group, default: []].append(list.host) }
        }
        let steps = table.rows.map(\.replica).filter { replica in
            !replica.voters.isEmpty && replica.voters.count(where: lost.contains) * 2 >= replica.voters.count
        }
        .map { Step(name: $0.group, survivors: survivors[$0.group] ?? []) }
        let names = Set(steps.map(\.name))
        if !names.isEmpty, let sign = lost.compactMap({ table.sign(ofRunning: $0, groups: names) }).first {
            throw Failure(
                .refused,
                "\(sign), so a recovery could split groups in two; repair the network, stop that host for good, or recover groups by name"
            )
        }
        return steps
    }

    /// Returns the host that has recovered the group. Only a refusal leads to the next one: after any other error, the
    /// recovery may still happen, and two of them would make two groups.
    static func recover(_ step: Step, at attempt: (NodeID) async throws -> Void)
        async throws -> NodeID
    {
        var refusals: [String] = []
        for host in step.survivors {
            do {
                try await attempt(host)
                return host
            } catch let error as RaftClientError where error.code == .refused {
                refusals.append(error.message)
            }
        }
        throw RaftClientError(.refused, refusals.isEmpty ? "only lost hosts have it" : refusals.joined(separator: "; "))
    }

    /// Names groups whose voters no host can tell; nil if there are none.
    static func rest(in table: GroupTable) -> String? {
        if let count = table.unseenGroupCount, count > 0 {
            return "\(count) have no replica on the remaining hosts; bring a lost host back, or restore a backup"
        }
        return table.rows.map(\.replica).first(where: \.voters.isEmpty).map {
            "no replica of group \($0.group) runs; see `raft group list`, and recover it by name if it stays so"
        }
    }
}
