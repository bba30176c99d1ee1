/// The versions of a program: the one that each member runs, and the one that each cluster or group uses.
package struct ProgramVersions {
    private enum Answer: Equatable {
        case runs(UInt32)
        case silent

        var version: UInt32? { if case .runs(let version) = self { version } else { nil } }
    }

    private var members: [NodeID: Answer] = [:]
    /// One for each group.
    private var inUse: [UInt32] = []
    /// Whether a newest configuration is not committed, so that its version may still be lost.
    private var isChanging = false
    private var noun = "node"

    package init() {}

    mutating func add(_ status: ClusterStatus) { add(status.nodes.compactMap(\.status)) }

    /// - Parameter answers: those of the members of one cluster or group.
    package mutating func add(_ answers: [MemberStatus]) {
        guard let newest = answers.max(by: { ($0.commit, $0.last) < ($1.commit, $1.last) }) else { return }
        if newest.cluster.contains("/") { noun = "host" }
        inUse.append(newest.policy.applicationVersion)
        if newest.commit < newest.configuration.index { isChanging = true }
        // A witness applies no commands. A host counts as silent if one of its replicas is.
        for member in newest.members where !member.isWitness && members[member.id] != .silent {
            let answer = answers.first { $0.id == member.id }
            members[member.id] = answer?.programVersion.map(Answer.runs) ?? .silent
        }
    }

    package func hasReached(_ version: UInt32) -> Bool { Set(inUse) == [version] && !isChanging }

    /// Nil if the version may be raised, or is in use already.
    package func refusal(ofRaisingTo version: UInt32) -> Failure? {
        if hasReached(version) { return nil }
        if let highest = inUse.max(), highest > version {
            return Failure(.refused, "version \(highest) is in use, and a version never falls")
        }
        // A later release is refused too, because the operator has probably mistaken the number.
        let others = members.filter { $0.value != .runs(version) }
        guard !others.isEmpty else { return nil }
        var advice = "Every \(noun) must answer, and run version \(version)"
        if others.values.contains(.runs(0)) { advice += "; a version that is no UInt32 counts as 0" }
        return Failure(
            others.values.allSatisfy { $0 == .silent } ? .unavailable : .refused,
            "nothing was changed: \(sentences(about: others).joined(separator: ", ")). \(advice)")
    }

    private func sentences(about members: [NodeID: Answer]) -> [String] {
        members.sorted { $0.key < $1.key }.map { id, answer in
            switch answer {
            case .runs(let version): "\(noun) \(id) runs version \(version)"
            case .silent: "\(noun) \(id) did not answer"
            }
        }
    }

    var text: String {
        let used = Set(inUse).sorted().map { version in
            let share = inUse.count > 1 ? " in \(inUse.count { $0 == version }) of \(inUse.count) groups" : ""
            return "version \(version) is in use\(share)"
        }
        return (sentences(about: members) + used).map { $0 + "\n" }.joined()
    }

    var json: JSON {
        let items = members.sorted { $0.key < $1.key }.map { id, answer in
            JSON.object([
                .init("id", .number(id.rawValue)), .init("version", .number(answer.version.map { UInt64($0) })),
            ])
        }
        return .object([.init("version", .number(UInt64(inUse.min() ?? 0))), .init("members", .array(items))])
    }
}
