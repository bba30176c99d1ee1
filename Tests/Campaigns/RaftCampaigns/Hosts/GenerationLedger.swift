internal import Raft
internal import RaftGroups
internal import RaftStorage

/// What each generation of a group has acknowledged, and where its replicas have been.
final class GenerationLedger {
    struct Generation {
        let name: String
        let isRecovered: Bool
        let voterCount: Int
        /// The results of its acknowledged commands.
        var results: Set<Int> = []
        /// The entry that some disk must keep.
        var needed = LogIndex.zero
        /// Whether an operator has asked to delete it, or it has lost a disk.
        var mayBeLost = false
    }
    private struct Sighting {
        let host: NodeID
        let generation: UInt64
        let last: LogIndex
    }

    private(set) var generations: [UInt64: Generation] = [:]
    private var sightings: [Incarnation: Sighting] = [:]
    /// For each generation, the longest log that a recovery has taken over.
    private var inherited: [UInt64: LogIndex] = [:]
    private unowned let world: HostSimulation

    init(_ world: HostSimulation) { self.world = world }

    func look() {
        for host in world.hosts {
            for (name, group) in host.groups {
                let (configuration, last, reason) = group.node.withStatus {
                    ($0.configuration, $0.last.index, $0.stopReason)
                }
                if let reason, !host.failingGroups.contains(name) {
                    world.fail("H4", "group \(name) has stopped on host \(host.id): \(reason)")
                }
                guard let id = group.node.clusterGenerationID, let configuration else { continue }
                sightings[group.incarnation] = Sighting(host: host.id, generation: id, last: last)
                guard generations[id] == nil else { continue }
                let parent = configuration.ancestors.first
                generations[id] = Generation(
                    name: name, isRecovered: parent != nil, voterCount: configuration.voters.count,
                    needed: parent == nil ? 0 : LogIndex(GroupSafety.gap))
                guard let parent else { continue }
                let survivors = sightings.values.filter { $0.host == host.id && $0.generation == parent }
                inherited[parent] = (survivors.map(\.last) + [inherited[parent] ?? 0]).max()
            }
        }
    }

    func acknowledged(_ result: Int, by node: RaftNode<Chain>) {
        look()
        guard let id = node.clusterGenerationID, var generation = generations[id] else { return }
        if !generation.results.insert(result).inserted {
            world.fail("H1", "group \(generation.name) has acknowledged two commands as its number \(result)")
        }
        generation.needed = max(generation.needed, node.withStatus(\.commitIndex))
        generations[id] = generation
    }

    func noteDeletion(_ name: String) {
        for (id, generation) in generations where generation.name == name { generations[id]?.mayBeLost = true }
    }

    func lostDisk(of host: NodeID) {
        for sighting in sightings.values where sighting.host == host {
            generations[sighting.generation]?.mayBeLost = true
        }
    }

    /// A generation whose acknowledged writes are neither in a replica nor set aside. All hosts must be running.
    func loss() -> String? {
        var held = inherited
        for (incarnation, sighting) in sightings {
            let host = world.host(sighting.host)
            let running = host.groups.first { $0.group.incarnation == incarnation }?.group.node.withStatus(\.last)
            let aside = try? OfflineLog("/data/aside/\(incarnation)", fileSystem: host.fileSystem)
            aside?.close()
            held[sighting.generation] = max(held[sighting.generation] ?? 0, (running ?? aside?.last)?.index ?? 0)
        }
        return generations.filter { !$0.value.mayBeLost && held[$0.key] ?? 0 < $0.value.needed }.map {
            "group \($0.value.name) has acknowledged entry \($0.value.needed), but no disk has more than \(held[$0.key] ?? 0)"
        }.min()
    }
}
