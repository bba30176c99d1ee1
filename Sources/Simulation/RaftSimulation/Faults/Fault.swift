package import Raft

/// An ordered pair of nodes: one direction of a connection.
package struct NodePair: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var from: NodeID
    package var to: NodeID
    package init(from: NodeID, to: NodeID) {
        self.from = from
        self.to = to
    }
    package var description: String { "\(from) -> \(to)" }
    package static func < (a: NodePair, b: NodePair) -> Bool { (a.from, a.to) < (b.from, b.to) }
}

/// A fault, or its repair, at one moment of a simulated run.
///
/// A run is determined by its seed and a list of faults with their times. Each fault can be written as a line of text.
/// A failing run can therefore be reduced, saved and read.
package enum Fault: Hashable, Sendable {
    /// The process ends. With `losingPower`, its disk loses any part of what was not synced. With `afterChanges`, the
    /// process ends in the middle of its next disk write, after this many changes to files.
    case crash(NodeID, losingPower: Bool, afterChanges: Int?)
    /// The process ends when it has created or renamed this many files, before the directory is synced. It restarts at
    /// once. After `powerAfter` nanoseconds the power fails, and returns.
    case crashAtName(NodeID, count: Int, powerAfter: Int64)
    /// The power fails on all nodes at the same moment.
    case blackout
    case start(NodeID)
    /// The process is suspended (SIGSTOP) and continues later. Its clock runs in the meantime.
    case pause(NodeID, nanoseconds: Int64)
    /// Messages from one node of a pair to the other are lost. All other connections work. An empty list repairs the
    /// network.
    case cut([NodePair])
    /// Like `cut`, but at the moment when this leader appends the final configuration of a membership change.
    case cutAtEndOfChange(NodeID, [NodePair])
    /// Messages from one node of a pair to the other arrive only after this time.
    case clog([NodePair], nanoseconds: Int64)
    case transfer(from: NodeID, to: NodeID?)
    /// The next write to a file fails.
    case failWrite(NodeID)
    /// The next sync fails, and what it would have synced never reaches the disk (Rebello et al., USENIX ATC '20).
    case failSync(NodeID)
    /// This many bytes are left on the disk.
    case fillDisk(NodeID, leaving: Int)
    case freeDisk(NodeID)
    /// Each write takes this long.
    case slowDisk(NodeID, nanoseconds: ClosedRange<Int64>)
    /// The disk does not respond for a while.
    case hangDisk(NodeID, nanoseconds: Int64)
    /// For a while, nothing is read from the disk, and no received snapshot data is written to it.
    case hangReads(NodeID, nanoseconds: Int64)
    /// The state machine applies nothing for a while.
    case hangMachine(NodeID, nanoseconds: Int64)
    /// One bit of a file flips. The position is given in thousandths of the file.
    case rot(NodeID, file: String, perMille: Int, bit: Int)
    /// The node loses its disk. It restarts under the same id with an empty one.
    case loseDisk(NodeID)
    /// The state machine throws an error at the next command, once.
    case failMachine(NodeID)
    /// The node's clock runs fast by this many parts per million. A negative value makes it slow.
    case drift(NodeID, partsPerMillion: Int)
    /// An operator asks a node to change the membership. A guard makes the request depend on the members not having
    /// changed.
    case changeMembers(at: NodeID, MembershipRequest, guardedBy: MemberGuard = .nothing)
    /// A node whose removal is committed restarts with an empty directory, and the node `at` is asked to add it.
    case addAnew(NodeID, at: NodeID)
    /// The process ends when a received snapshot is durable but the log does not start after it yet. Then one bit of
    /// the snapshot flips, and the process restarts.
    case crashAtInstall(NodeID, perMille: Int, bit: Int)
    /// The node is asked to make a snapshot.
    case snapshot(NodeID)
    /// The node is asked to send a snapshot to all members. Has an effect only on the leader.
    case pushSnapshot(NodeID)

    // MARK: Happen

    /// Makes the fault happen. Does nothing if it does not apply at the moment, such as a crash of a stopped node.
    package func happen(to nodes: [SimulatedNode], on network: SimulatedNetwork) {
        func node(_ id: NodeID) -> SimulatedNode? { nodes.first { $0.id == id } }
        switch self {
        case .crash(let id, let losingPower, let changes):
            node(id)?.crash(losingPower: losingPower, afterChanges: changes)
        case .crashAtName(let id, let count, let nanoseconds):
            node(id)?.crash(atName: count, powerAfter: nanoseconds)
        case .blackout: for node in nodes { node.crash(losingPower: true) }
        case .start(let id): node(id)?.start()
        case .pause(let id, let nanoseconds): node(id)?.pause(nanoseconds: nanoseconds)
        case .cut(let pairs): network.setCut(Set(pairs))
        case .cutAtEndOfChange(let id, let pairs): node(id)?.cut(atEndOfChange: pairs)
        case .clog(let pairs, let nanoseconds): network.clog(pairs, nanoseconds: nanoseconds)
        case .transfer(let id, let target): node(id)?.node?.transferLeadership(to: target)
        case .failWrite(let id): node(id)?.failNext(.write)
        case .failSync(let id): node(id)?.failNext(.sync)
        case .fillDisk(let id, let bytes): node(id)?.fillDisk(leaving: bytes)
        case .freeDisk(let id): node(id)?.freeDisk()
        case .slowDisk(let id, let range): node(id)?.slowDisk(range)
        case .hangDisk(let id, let nanoseconds): node(id)?.hangDisk(nanoseconds: nanoseconds)
        case .hangReads(let id, let nanoseconds): node(id)?.hangReads(nanoseconds: nanoseconds)
        case .hangMachine(let id, let nanoseconds): node(id)?.hangMachine(nanoseconds: nanoseconds)
        case .rot(let id, let file, let perMille, let bit): node(id)?.rot(file, perMille: perMille, bit: bit)
        case .loseDisk(let id): node(id)?.loseDisk()
        case .failMachine(let id): node(id)?.failMachine()
        case .drift(let id, let millionths): node(id)?.clock.drift(partsPerMillion: millionths)
        case .changeMembers(let id, let request, let guarding): node(id)?.ask(request, guardedBy: guarding)
        case .addAnew(let id, let asked):
            guard let gone = node(id), gone.beginAnew() else { return }
            node(asked)?.ask(.add(id, address: "simulated:\(id)"))
        case .crashAtInstall(let id, let perMille, let bit): node(id)?.crash(atInstallDamaging: (perMille, bit))
        case .snapshot(let id): node(id)?.node?.triggerSnapshot(completion: { _ in })
        case .pushSnapshot(let id): node(id)?.node?.pushSnapshot(to: nil, completion: { _ in })
        }
    }
}

/// The configuration that a membership change is intended for. The change is refused if another one is in force.
package enum MemberGuard: String, CaseIterable, Sendable {
    /// Any configuration.
    case nothing = ""
    /// The configuration that the asked node has at the moment.
    case present = " guardedly"
    /// The configuration that the asked node had before the present one.
    case past = " belatedly"
}

// MARK: - Text

extension Fault: CustomStringConvertible {
    package var description: String {
        switch self {
        case .crash(let node, let losingPower, let changes):
            "crash \(node)\(changes.map { " after \($0) changes" } ?? "")\(losingPower ? " losing power" : "")"
        case .crashAtName(let node, let count, let nanoseconds):
            "crash \(node) at name \(count) losing power after \(Self.text(nanoseconds))"
        case .blackout: "lose power everywhere"
        case .start(let node): "start \(node)"
        case .pause(let node, let nanoseconds): "pause \(node) for \(Self.text(nanoseconds))"
        case .cut(let pairs):
            pairs.isEmpty ? "heal network" : "cut \(pairs.map(\.description).joined(separator: ", "))"
        case .cutAtEndOfChange(let node, let pairs):
            "cut when \(node) ends a change \(pairs.map(\.description).joined(separator: ", "))"
        case .clog(let pairs, let nanoseconds):
            "clog \(pairs.map(\.description).joined(separator: ", ")) for \(Self.text(nanoseconds))"
        case .transfer(let node, let target): "transfer from \(node)\(target.map { " to \($0)" } ?? "")"
        case .failWrite(let node): "fail next write of \(node)"
        case .failSync(let node): "fail next sync of \(node)"
        case .fillDisk(let node, let bytes): "fill disk of \(node) leaving \(bytes) bytes"
        case .freeDisk(let node): "free disk of \(node)"
        case .slowDisk(let node, let range):
            "slow disk of \(node) to \(Self.text(range.lowerBound)) .. \(Self.text(range.upperBound))"
        case .hangDisk(let node, let nanoseconds): "hang disk of \(node) for \(Self.text(nanoseconds))"
        case .hangReads(let node, let nanoseconds): "hang reads of \(node) for \(Self.text(nanoseconds))"
        case .hangMachine(let node, let nanoseconds): "hang machine of \(node) for \(Self.text(nanoseconds))"
        case .rot(let node, let file, let perMille, let bit):
            "rot \(file) of \(node) at \(perMille) per mille bit \(bit)"
        case .loseDisk(let node): "lose disk of \(node)"
        case .failMachine(let node): "fail machine of \(node)"
        case .drift(let node, let millionths): "drift clock of \(node) by \(millionths) ppm"
        case .snapshot(let node): "snapshot \(node)"
        case .pushSnapshot(let node): "push \(node)"
        case .changeMembers(let node, let request, let guarding):
            "ask \(node)\(guarding.rawValue) to \(Self.text(request))"
        case .addAnew(let node, let asked): "add \(node) anew at \(asked)"
        case .crashAtInstall(let node, let perMille, let bit):
            "crash \(node) at install damaging \(perMille) per mille bit \(bit)"
        }
    }

    private static func text(_ request: MembershipRequest) -> String {
        func list(_ ids: [NodeID]) -> String { ids.map(\.description).joined(separator: ", ") }
        return switch request {
        case .add(let id, let address, let isPromoted):
            "add \(id) at \(address)\(isPromoted.map { $0 ? " promoted when ready" : " not promoted" } ?? "")"
        case .promoteWhenReady(let id, let isWanted): "promote \(id) \(isWanted ? "when ready" : "by hand")"
        case .prefer(let id, let preference): "let \(id) lead \(Self.word(preference))"
        case .promote(let id): "promote \(id)"
        case .demote(let id): "demote \(id)"
        case .remove(let id): "remove \(id)"
        case .replaceVoters(let ids, let isKeeping):
            "replace voters by \(list(ids))\(isKeeping ? " keeping others" : "")"
        case .changeAddress(let id, let address): "move \(id) to \(address)"
        case .redirect(let ids): "redirect to \(list(ids))"
        case .allowLeases(let window): "allow leases of \(text(window?.nanoseconds ?? 0))"
        }
    }

    package static func word(_ preference: LeadershipPreference) -> String {
        switch preference {
        case .ordinary: "perhaps"
        case .preferred: "gladly"
        case .never: "never"
        }
    }

    /// A time in the largest unit without a fraction, such as `350 ms`.
    package static func text(_ nanoseconds: Int64) -> String {
        for (unit, size) in units.reversed() where nanoseconds % size == 0 { return "\(nanoseconds / size) \(unit)" }
        return "\(nanoseconds) ns"
    }

    package static let units: [(name: String, size: Int64)] = [
        ("ns", 1), ("us", 1_000), ("ms", 1_000_000), ("s", 1_000_000_000),
    ]
}

/// A fault and its time, in nanoseconds since the start of the run.
package struct TimedFault: Hashable, Sendable, CustomStringConvertible {
    package var time: Int64
    package var fault: Fault
    /// `time` is in nanoseconds since the start of the run.
    package init(at time: Int64, _ fault: Fault) {
        self.time = time
        self.fault = fault
    }
    /// For example `at 1204317 us: start 2`.
    package var description: String { "at \(Fault.text(time)): \(fault)" }
}
