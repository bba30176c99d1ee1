import Raft
import Testing

@testable import RaftGroups

@Suite("Rules that place the groups of actors")
struct PlacementRulesTests {
    private typealias Group = PlacementRules.Group

    /// One letter for the zone of each host, or `-` for none.
    private func hosts(_ zones: String) -> [PlacementRules.Host] {
        zones.enumerated().map { .init(id: NodeID(UInt64($0 + 1)), zone: $1 == "-" ? nil : "\($1)") }
    }

    /// Does what a leader does for a step.
    private func take(_ change: PlacementChange, in group: inout Group) {
        switch change {
        case .keep(let kept): group.voters = kept
        case .move(let source, let target) where group.learners.contains(target):
            group.voters = group.voters.filter { $0 != source } + [target]
            group.learners.removeAll { $0 == target }
        case .move(let source, let target) where group.voters.contains(target):
            group.learners.removeAll { $0 == source }
            group.voters.removeAll { $0 == source }
        case .move(_, let target): group.learners.append(target)
        }
        let members = group.voters + group.learners
        group.ailing.formIntersection(members)
        group.broken.formIntersection(members)
    }

    @Test("The voters of a group are on different machines, from the start and after a move", arguments: ["a", "-"])
    func machines(zone: String) {
        let unplaced = hosts(String(repeating: zone, count: 6))
        var placed = unplaced
        for at in placed.indices { placed[at].machine = MemberAddress("10.0.0.\(at / 2):700\(at)").machine }
        func isApart(_ voters: [NodeID]) -> Bool { Set(voters.map { ($0.rawValue - 1) / 2 }).count == 3 }
        let rules = PlacementRules(hosts: placed, replicaCount: 3)
        #expect(rules.founders(ofGroups: 6).allSatisfy(isApart))

        var groups = PlacementRules(hosts: unplaced, replicaCount: 3).founders(ofGroups: 6).map { Group(voters: $0) }
        #expect(!groups.contains { isApart($0.voters) })
        for _ in 1...100 {
            for step in rules.steps(for: groups) { take(step.change, in: &groups[step.group]) }
        }
        #expect(groups.allSatisfy { isApart($0.voters) } && rules.steps(for: groups).isEmpty)
    }

    @Test("Two spellings are one zone, and zones come before machines")
    func spellings() {
        var placed = hosts("aAb")
        for at in placed.indices { placed[at].machine = "x" }
        placed.append(.init(id: 4, zone: "A", machine: "y"))
        placed.append(.init(id: 5, zone: "c", machine: "x"))
        let founders = PlacementRules(hosts: placed, replicaCount: 3).founders(ofGroups: 4)
        #expect(founders.allSatisfy { $0.contains(3) && $0.contains(5) })
    }

    @Test(
        "Zones come before even loads, with no more moves than needed",
        arguments: [
            ("---", "----", [9, 9, 9, 9], 9), ("abc", "abca", [6, 12, 12, 6], 6), ("aab", "aabc", [6, 6, 12, 12], 12),
            ("-", "---", [12, 12, 12], 24), ("aabbcc", "aabbcc", [6, 6, 6, 6, 6, 6], 0),
        ])
    func spreading(first: String, later: String, loads: [Int], moveCount: Int) {
        var groups = PlacementRules(hosts: hosts(first), replicaCount: 3).founders(ofGroups: 12).map {
            Group(voters: $0)
        }
        var count = 0
        let rules = PlacementRules(hosts: hosts(later), replicaCount: 3)
        for _ in 1...100 {
            for step in rules.steps(for: groups) {
                take(step.change, in: &groups[step.group])
                count += groups[step.group].learners.count
            }
        }
        #expect(hosts(later).map { host in groups.count { $0.voters.contains(host.id) } } == loads)
        #expect(count == moveCount)
    }

    @Test("From any state with a majority, groups reach healthy voters in the most zones, and never get less safe")
    func convergence() throws {
        for seed in 0..<300 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            let replicaCount = seed % 3 == 0 ? 5 : 3
            var all = hosts(String((0..<replicaCount + 3).map { _ in "aabc-".randomElement(using: &random) ?? "-" }))
            for at in all.indices.shuffled(using: &random).prefix(Int(seed % 4)) { all[at].condition = .lost }
            let (ids, lost) = (all.map(\.id), all.filter { $0.condition == .lost }.map(\.id))
            func spareCount(_ group: Group) -> Int {
                group.voters.count { !group.ailing.contains($0) } - group.voters.count / 2 - 1
            }
            var groups = (0..<14).map { _ in
                let members = ids.shuffled(using: &random).prefix(.random(in: 1...ids.count, using: &random))
                let count = Int.random(in: 1...members.count, using: &random)
                var group = Group(voters: Array(members.prefix(count)), learners: Array(members.dropFirst(count)))
                group.broken = Set(members.filter { !lost.contains($0) && random.next() % 5 == 0 })
                group.ailing = group.broken.union(members.filter(lost.contains))
                return group
            }.filter { spareCount($0) >= 0 }
            let rules = PlacementRules(hosts: all, replicaCount: replicaCount)
            var roundCount = 0
            while case let steps = rules.steps(for: groups), !steps.isEmpty {
                roundCount += 1
                try #require(roundCount < 500, "seed \(seed) does not end")
                // Some steps fail, or take longer than others.
                for step in steps where random.next() % 3 > 0 {
                    let before = spareCount(groups[step.group])
                    take(step.change, in: &groups[step.group])
                    try #require(spareCount(groups[step.group]) >= min(before, replicaCount / 2), "seed \(seed)")
                }
            }
            for group in groups {
                try #require(group.ailing.isEmpty, "seed \(seed)")
                try #require(rules.fault(ofVoters: group.voters, learners: group.learners) == nil, "seed \(seed)")
            }
        }
    }

    @Test("No working voter gives its place to a host that lacks one of its links", arguments: [2, 4] as [NodeID])
    func brokenLink(caller: NodeID) {
        var all = hosts("abca")
        all[Int(caller.rawValue) - 1].unreached = [caller == 2 ? 4 : 2]
        var groups = Array(repeating: Group(voters: [1, 2, 3]), count: 6)
        #expect(PlacementRules(hosts: all, replicaCount: 3).steps(for: groups).isEmpty)
        all[0].condition = .leaving
        let targets = PlacementRules(hosts: all, replicaCount: 3).steps(for: groups).compactMap(\.target)
        #expect(targets.isEmpty, "a retired host that works stays, too")
        // A replica behind a broken link is better than none.
        groups[0].ailing = [1]
        #expect(PlacementRules(hosts: all, replicaCount: 3).steps(for: groups).map(\.change) == [.move(from: 1, to: 4)])
    }

    @Test("A repair prefers a host with all its links, and leaves enough zones for the copies")
    func safeRepair() {
        var all = hosts("abbab")
        all[0].condition = .lost
        all[3].unreached = [2]
        var group = Group(voters: [1, 2, 3], ailing: [1])
        #expect(PlacementRules(hosts: all, replicaCount: 3).steps(for: [group]).map(\.target) == [5])
        group.durableZones = 2
        #expect(PlacementRules(hosts: all, replicaCount: 3).steps(for: [group]).map(\.target) == [4])
    }

    @Test("Too few or too many voters, a learner and a missed zone are faults")
    func faults() {
        let rules = PlacementRules(hosts: hosts("abcc"), replicaCount: 3)
        #expect(rules.fault(ofVoters: [1, 2], learners: []) == "it has 2 voters, and replicaCount is 3")
        #expect(rules.fault(ofVoters: [1, 2, 3, 4], learners: []) != nil)
        #expect(rules.fault(ofVoters: [1, 2, 3], learners: [4]) == "host 4 is a learner")
        #expect(rules.fault(ofVoters: [1, 3, 4], learners: []) == "its voters are in 2 of 3 possible zones")
    }

    @Test("Every group has a replica where leaders should be")
    func leaderZones() {
        let rules = PlacementRules(hosts: hosts("abcd"), replicaCount: 3, leaderZones: ["d"])
        #expect(rules.founders(ofGroups: 8).allSatisfy { $0.contains(4) })
    }

    @Test("Nothing moves to an unfit host, nor in a group with an unfit voter", arguments: [0, 3])
    func unfit(position: Int) {
        var all = hosts("----")
        all[position].condition = .unfit
        let groups = [Group](repeating: .init(voters: [1, 2, 3]), count: 4)
        #expect(PlacementRules(hosts: all, replicaCount: 3).steps(for: groups) == [])
    }

    @Test("A repair prefers any host to one that has failed, but takes that if there is no other")
    func failedTarget() {
        var all = hosts("abcca")
        (all[2].condition, all[3].hasFailed, all[3].isAvoided) = (.lost, true, true)
        let groups = [Group(voters: [1, 2, 3], ailing: [3])]
        #expect(PlacementRules(hosts: all, replicaCount: 3).steps(for: groups).map(\.target) == [5])
        #expect(PlacementRules(hosts: all.dropLast(), replicaCount: 3).steps(for: groups).map(\.target) == [4])
    }

    @Test("A snapshot that fails at the same place again and again is no progress")
    func delivery() {
        var delivery = SnapshotDelivery()
        func attempt() -> UInt64 {
            for byteCount in [10, 20, 30] as [UInt64] { delivery.note(byteCount) }
            return delivery.progress
        }
        let progress = (1...5).map { _ in attempt() }
        #expect(progress == [3, 6, 9, 9, 9])
        delivery.note(40)
        #expect(delivery.progress == 10)
    }
}
