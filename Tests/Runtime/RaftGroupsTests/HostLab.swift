import Raft
import RaftGroups
import TestSupport

@testable import RaftCampaigns
@testable import RaftSimulation

/// Five simulated hosts that a test drives by hand, in virtual time.
final class HostLab {
    let world: HostSimulation

    init(
        starting ids: [NodeID] = [1, 2, 3, 4, 5], maximumLogBytes: Int? = nil,
        configure: (inout Configuration) -> Void = { _ in }
    ) throws {
        var world = HostSimulation(seed: 0)
        while world.hosts.count < 5 || !world.settings.leaderZones.isEmpty {
            world = HostSimulation(seed: world.seed + 1)
        }
        self.world = world
        configure(&world.template)
        if let maximumLogBytes { world.settings.maximumLogBytes = maximumLogBytes }
        (world.hasOneHistoryPerName, world.safety) = (false, nil)
        for id in ids { world.host(id).start() }
        try pass(seconds: 3)
    }

    deinit { world.end() }

    func pass(seconds: Int) throws { try world.run(for: .seconds(seconds)) }

    func start(_ ids: NodeID...) throws {
        for id in ids { world.host(id).start() }
        try pass(seconds: 3)
    }

    func kill(_ ids: NodeID...) throws {
        for id in ids { world.host(id).crash(losingPower: false) }
        try pass(seconds: 5)
    }

    /// The hosts that run a replica of a group.
    func places(of name: String) -> [NodeID] { world.hosts.filter { $0.host?.group(name) != nil }.map(\.id) }

    /// Makes a call at a host, and throws its error.
    func call(at id: NodeID, _ body: (GroupHost<Chain>, Duration, HostCall) -> Void) throws {
        guard let host = world.host(id).host else { throw Unexpected("host \(id) does not run") }
        let result = Locked<Result<Void, RaftError>?>(nil)
        body(host, .seconds(20), HostCall { outcome in result.withLock { $0 = outcome } })
        try world.wait("H6") { result.withLock { $0 == nil } ? "the call does not end" : nil }
        try result.withLock { $0 }?.get()
    }

    func node(_ name: String, on id: NodeID) throws -> RaftNode<Chain> {
        guard let node = world.host(id).host?.group(name)?.node else {
            throw Unexpected("host \(id) does not run \(name)")
        }
        return node
    }

    /// Returns how many commands the group has with this one.
    @discardableResult func write(_ name: String, at id: NodeID, padding: Int = 0) throws -> Int {
        let (node, count) = (try node(name, on: id), Locked(0))
        func attempt() throws {
            try call(at: id) { _, timeout, call in
                let options = ProposalOptions(timeout: timeout, forwarding: .toLeader())
                node.propose(.init(id: 1, padding: padding), options: options) {
                    call.end($0.map { result in count.withLock { $0 = result } })
                }
            }
        }
        // The hosts balance their leaderships at any moment.
        do { try attempt() } catch let error as RaftError where error.message.contains("is transferring leadership") {
            try attempt()
        }
        return count.withLock { $0 }
    }

    func move(_ name: String, from source: NodeID, to target: NodeID) throws {
        try call(at: target) { $0.move(name, from: source, to: target, within: $1, $2) }
    }

    func recover(_ name: String, on id: NodeID) throws { try call(at: id) { $0.recover(name, within: $1, $2) } }

    func create(_ name: String, on ids: NodeID...) throws {
        try call(at: ids[0]) { $0.create(name, on: ids, within: $1, $2) }
    }
}
