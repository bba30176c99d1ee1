internal import Raft

/// Switches each ``LastingFault`` on and off by its course. Faults may overlap, also on one link or disk.
package final class LastingFaults {
    private struct Running {
        let fault: LastingFault
        var isActive = false
        var hasEnded = false
    }

    private let scheduler: Scheduler
    private let network: SimulatedNetwork
    private let nodes: [SimulatedNode]
    private let say: (String) -> Void
    private var faults: [Running] = []
    /// What the disks that are slow at the moment took before.
    private var usualLatencies: [NodeID: ClosedRange<Int64>] = [:]

    package init(
        scheduler: Scheduler, network: SimulatedNetwork, nodes: [SimulatedNode],
        say: @escaping (String) -> Void = { _ in }
    ) {
        self.scheduler = scheduler
        self.network = network
        self.nodes = nodes
        self.say = say
    }

    package func begin(_ fault: LastingFault) {
        faults.append(Running(fault: fault))
        activate(faults.count - 1)
    }

    /// Ends the faults that match, so that they do not come back.
    package func end(where matches: (LastingFault) -> Bool = { _ in true }) {
        for at in faults.indices where matches(faults[at].fault) {
            faults[at].hasEnded = true
            set(at, isActive: false)
        }
    }

    private func activate(_ at: Int) {
        guard !faults[at].hasEnded else { return }
        set(at, isActive: true)
        switch faults[at].fault.course {
        case .forGood: break
        case .once(let time): scheduler.schedule(after: time.nanoseconds) { self.set(at, isActive: false) }
        case .recurring(let time, let period):
            scheduler.schedule(after: time.nanoseconds) { self.set(at, isActive: false) }
            scheduler.schedule(after: period.nanoseconds) { self.activate(at) }
        }
    }

    private func set(_ at: Int, isActive: Bool) {
        guard faults[at].isActive != isActive else { return }
        faults[at].isActive = isActive
        say("\(isActive ? "on" : "off"): \(faults[at].fault)")
        var cut: Set<NodePair> = []
        var maximumBytes: [NodePair: Int] = [:]
        var latencies: [NodeID: ClosedRange<Int64>] = [:]
        for running in faults where running.isActive {
            switch running.fault.kind {
            case .cut(let pairs): cut.formUnion(pairs)
            case .narrow(let pairs, let bytes):
                for pair in pairs { maximumBytes[pair] = min(maximumBytes[pair] ?? bytes, bytes) }
            case .slowDisk(let id, let latency): latencies[id] = latency
            }
        }
        network.setLastingCut(cut)
        network.narrowLinks.maximumBytes = maximumBytes
        for node in nodes { setDisk(of: node, to: latencies[node.id]) }
    }

    private func setDisk(of node: SimulatedNode, to latency: ClosedRange<Int64>?) {
        if let latency {
            usualLatencies[node.id] = usualLatencies[node.id] ?? node.diskLatency
            node.slowDisk(latency)
        } else if let usual = usualLatencies.removeValue(forKey: node.id) {
            node.slowDisk(usual)
        }
    }
}
