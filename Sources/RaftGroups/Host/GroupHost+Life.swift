internal import Logging
package import Raft

// Creates, moves and deletes groups, for a caller at any host. Each is a series of requests that can be repeated, so a call
// that has failed is completed by the same call, here or at another host.

/// A caller of ``GroupHost`` that waits.
package final class HostCall: @unchecked Sendable {
    // @unchecked: `completion` has a lock; the rest belongs to the host's loop.
    package typealias Completion = @Sendable (Result<Void, RaftError>) -> Void

    private final class Waiter: Sendable {
        let completion: Completion
        init(_ completion: @escaping Completion) { self.completion = completion }
    }

    private let waiter: Locked<Waiter?>
    /// Why the last attempt has not completed the call.
    fileprivate var obstacle = "not all hosts have answered"
    fileprivate var pause = Duration.milliseconds(5)

    /// - Parameter completion: called once, on any thread.
    package init(_ completion: @escaping Completion) { waiter = Locked(Waiter(completion)) }

    fileprivate var isOver: Bool { waiter.withLock { $0 == nil } }
    package func end(_ result: Result<Void, RaftError>) { waiter.withLock { $0.take() }?.completion(result) }
}

extension GroupHost {
    /// Begins the attempts of a call. Can be called on any thread.
    func run(_ call: HostCall, _ what: String, _ timeout: Duration, _ attempt: @escaping @Sendable () -> Void) {
        loop.post(
            Block { [self] in
                loop.after(
                    max(timeout, .zero),
                    Block { [weak call] in
                        guard let call else { return }
                        let text = "\(what) is not complete in time: \(call.obstacle); repeat the call"
                        call.end(.failure(RaftError(.deadlineExceeded, text, outcome: .unknown)))
                    })
                attempt()
            })
    }

    func retry(_ call: HostCall, because obstacle: String, _ attempt: @escaping @Sendable () -> Void) {
        guard !isStopping else {
            return call.end(.failure(RaftError(.stopped, "host \(id) has stopped", outcome: .unknown)))
        }
        call.obstacle = obstacle
        // Below the grid's timers, which end with the host.
        baseLoop.after(call.pause, Block { if !call.isOver { attempt() } })
        call.pause = min(call.pause * 2, template.heartbeatInterval)
    }

    // MARK: Create

    /// Ends once the group exists and has a leader.
    package func create(_ name: String, on hosts: [NodeID], within timeout: Duration, _ call: HostCall) {
        if let fault = FoundingRules.fault(ofName: name) { return call.end(.failure(fault)) }
        if let reason = settings.layout?.refusal(of: name) {
            return call.end(.failure(RaftError(.invalidConfiguration, reason)))
        }
        guard !hosts.isEmpty, Set(hosts).count == hosts.count else {
            return call.end(
                .failure(RaftError(.invalidConfiguration, "group \(name) needs different hosts, not \(hosts)")))
        }
        run(call, "creating group \(name)", timeout) { [self] in create(name, on: hosts.sorted(), call) }
    }

    private func create(_ name: String, on hosts: [NodeID], _ call: HostCall) {
        connections.askAll(.inquire, name) { [self] reports, failures in
            let again: @Sendable () -> Void = { [self] in create(name, on: hosts, call) }
            @Sendable func act(on decision: FoundingRules.Decision, _ failure: RaftError?) {
                switch decision {
                case .refuse(let error): call.end(.failure(error))
                case .wait(let host): retry(call, because: failure?.message ?? "host \(host) has not answered", again)
                case .exists: awaitLeader(name, call)
                case .claim(let founding, let ballot):
                    if founding.voters == hosts, let refusal = refusal(ofRetired: hosts) {
                        return call.end(.failure(refusal))
                    }
                    if let doubt = doubt(aboutCreating: name, without: failures.keys.sorted()) {
                        return retry(call, because: doubt, again)
                    }
                    claim(founding, name, ballot: ballot, of: reports.map(\.host)) { [self] obstacle in
                        if let obstacle {
                            retry(call, because: obstacle, again)
                        } else {
                            act(on: .spread(founding), nil)
                        }
                    }
                case .spread(let founding):
                    let founders = reports.filter { founding.isVoter($0.host) }.map(\.report)
                    // The group has changed its members since, and its replicas know better who is missing.
                    if founders.contains(where: { $0.knowledge != .unknown && $0.founding == nil }) {
                        return awaitLeader(name, call)
                    }
                    if let failure { return retry(call, because: failure.message, again) }
                    spread(founding, name, to: FoundingRules.absentees(of: founding, reports)[...], act)
                }
            }
            let decision = FoundingRules.decide(
                name, on: hosts.map { ($0, address(of: $0) ?? "") }, reports: reports, policy: firstPolicy)
            if let stranger = hosts.first(where: { address(of: $0) == nil }) {
                switch decision {
                case .wait: return call.end(.failure(unknown(stranger)))
                // A founder was retired.
                case .spread: return awaitLeader(name, call)
                case .claim, .exists, .refuse: break
                }
            }
            // A group that has a leader needs no founder to answer.
            if case .spread = decision, reports.contains(where: { $0.host == $0.report.leader }), !failures.isEmpty {
                return awaitLeader(name, call)
            }
            act(on: decision, hosts.compactMap { failures[$0] }.first)
        }
    }

    /// Runs both phases of the agreement on a first configuration. `done` gets nil if it is chosen, or else the reason.
    private func claim(
        _ founding: ClusterConfiguration, _ name: String, ballot: UInt64, of hosts: [NodeID], isPromised: Bool = false,
        _ done: @escaping @Sendable (String?) -> Void
    ) {
        let writing = hosts.filter { beat(of: $0)?.isStalled != true }
        connections.askAll(.claim(ballot: ballot, isPromised ? founding : nil), name, of: writing) {
            [self] reports, _ in
            let obstacle = FoundingRules.obstacle(
                to: founding, ballot: ballot, reports, met: Set([id] + metHosts.keys).union(roll))
            guard obstacle == nil, !isPromised else { return done(obstacle) }
            claim(founding, name, ballot: ballot, of: reports.map(\.host), isPromised: true, done)
        }
    }

    /// Gives the first configuration to these founders, one after another.
    private func spread(
        _ founding: ClusterConfiguration, _ name: String, to founders: ArraySlice<NodeID>,
        _ done: @escaping @Sendable (FoundingRules.Decision, RaftError?) -> Void
    ) {
        guard let host = founders.first else {
            let number = FoundingRules.incarnation(founding: name, in: Incarnation(rawValue: 0)).rawValue
            connections.ask(founding.voters[Int(number % UInt64(founding.voters.count))], .campaign, name) { _ in }
            return done(.exists, nil)
        }
        connections.ask(host, .found(founding), name) { [self] result in
            switch result {
            case .failure(let error): done(.wait(for: host), error)
            case .success(let report):
                if let decision = FoundingRules.decide(name, after: report, to: founding) { return done(decision, nil) }
                spread(founding, name, to: founders.dropFirst(), done)
            }
        }
    }

    func awaitLeader(_ name: String, _ call: HostCall) {
        let again: @Sendable () -> Void = { [self] in awaitLeader(name, call) }
        if let replica = replicas[name], replica.node != nil, !replica.transport.isStopped {
            return report(name).leader == nil ? retry(call, because: "it has no leader", again) : call.end(.success(()))
        }
        if let error = stopReason(of: name) {
            return call.end(.failure(error))
        }
        connections.askAll(.inquire, name) { [self] reports, _ in
            if EndingRules.isDeleted(reports) {
                return call.end(.failure(FoundingRules.deleted(name)))
            }
            guard EndingRules.leader(in: reports) != nil else {
                return retry(call, because: FoundingRules.obstacle(withoutLeader: reports), again)
            }
            call.end(.success(()))
        }
    }

    private func absent(_ name: String) -> RaftError {
        RaftError(.unknownNode, "no host has a group \(name); it was never created, or is deleted")
    }

    // MARK: Move

    package func move(
        _ name: String, from source: NodeID, to target: NodeID, within timeout: Duration, _ call: HostCall
    ) {
        if let fault = FoundingRules.fault(ofName: name) { return call.end(.failure(fault)) }
        run(call, "moving group \(name) from host \(source) to \(target)", timeout) { [self] in
            guard address(of: target) != nil else { return call.end(.failure(unknown(target))) }
            move(name, from: source, to: target, call)
        }
    }

    private func move(_ name: String, from source: NodeID, to target: NodeID, _ call: HostCall) {
        let again: @Sendable () -> Void = { [self] in move(name, from: source, to: target, call) }
        connections.askAll(.inquire, name) { [self] reports, failures in
            let knowledge = reports.map(\.report.knowledge)
            if EndingRules.isDeleted(reports) || failures.isEmpty && !knowledge.contains(.replica) {
                return call.end(.failure(absent(name)))
            }
            guard let leader = EndingRules.leader(in: reports)?.host else {
                return retry(call, because: "it has no leader; if its majority is lost for good, recover it", again)
            }
            if let refusal = EndingRules.ambiguity(of: name, in: reports) { return call.end(.failure(refusal)) }
            connections.ask(leader, .move(from: source, to: target), name) { [self] result in
                switch result {
                case .success(let report) where report.isDone: call.end(.success(()))
                case .success:
                    call.pause = .milliseconds(5)
                    retry(call, because: "host \(target) is being added", again)
                case .failure(let error) where MoveRules.isFinal(error):
                    call.end(.failure(error))
                case .failure(let error):
                    let zones = reports.first { $0.host == leader }?.report.configuration?.policy.durableZones ?? 1
                    let hint =
                        "; a change needs copies in \(zones) zones: if one is lost, lower that with `raft member copies --group \(name)`"
                    retry(call, because: error.message + (zones > 1 ? hint : ""), again)
                }
            }
        }
    }

    /// Ends once a host has a replica that a leader can add.
    package func prepare(_ name: String, on host: NodeID, at address: String, _ call: HostCall) {
        loop.post(
            Block { [self] in
                if host != id { connections.learn(host, at: address) }
                let removed = report(name).configuration?.removed.last { $0.id == host }?.incarnation
                connections.ask(host, .join(replacing: removed), name) { call.end($0.map { _ in }) }
            })
    }

    // MARK: Delete

    /// - Parameter force: whether to remove the replicas without a leader that commits the group's end.
    package func delete(_ name: String, force: Bool, within timeout: Duration, _ call: HostCall) {
        if let fault = FoundingRules.fault(ofName: name) { return call.end(.failure(fault)) }
        guard settings.layout?.index(of: name) == nil else {
            let text =
                "group \(name) cannot be deleted, because the ids of its actors could never be used again; if it has lost its majority, run `raft group recover`"
            return call.end(.failure(RaftError(.invalidConfiguration, text)))
        }
        run(call, "deleting group \(name)", timeout) { [self] in delete(name, force: force, call) }
    }

    private func delete(_ name: String, force: Bool, _ call: HostCall) {
        let again: @Sendable () -> Void = { [self] in delete(name, force: force, call) }
        connections.askAll(.inquire, name) { [self] reports, failures in
            let knowing = reports.filter(\.report.knowsName)
            if knowing.isEmpty, EndingRules.isDeleted(reports) { return call.end(.success(())) }
            if knowing.isEmpty, failures.isEmpty { return call.end(.failure(absent(name))) }
            if let refusal = EndingRules.ambiguity(of: name, in: reports) { return call.end(.failure(refusal)) }
            if EndingRules.isDeleted(reports) || force && !knowing.isEmpty {
                return bury(name, EndingRules.lineageToDelete(in: reports), call)
            }
            guard let leader = EndingRules.leader(in: reports) else {
                return retry(
                    call, because: "it has no leader; if it never will, recover it or force the deletion", again)
            }
            connections.ask(leader.host, .end, name) { [self] result in
                switch result {
                case .failure(let error): retry(call, because: error.message, again)
                case .success(let ended):
                    bury(name, ended.lineage.isEmpty ? leader.report.lineage : ended.lineage, call)
                }
            }
        }
    }

    /// Leaves a tombstone on every host that knows the name. One that does not answer learns it when its replica asks.
    private func bury(_ name: String, _ lineage: [UInt64], _ call: HostCall) {
        connections.askAll(.inquire, name) { [self] reports, _ in
            let knowing = reports.filter(\.report.knowsName)
            connections.askAll(.bury(lineage), name, of: knowing.map(\.host)) { [self] buried, failures in
                // A host without a replica need not hold up the deletion.
                let missed = knowing.filter { $0.report.knowledge == .replica }.compactMap { failures[$0.host] }.first
                guard missed != nil || buried.isEmpty else { return call.end(.success(())) }
                retry(call, because: missed?.message ?? "its hosts do not answer") { [self] in bury(name, lineage, call)
                }
            }
        }
    }

    // MARK: Drain

    /// Ends once this host leads no group that another host could lead, or at once if the drain is ended.
    package func drain(_ isWanted: Bool, within timeout: Duration, _ call: HostCall) {
        run(call, "draining host \(id)", timeout) { [self] in
            isDrained = isWanted
            if !isWanted { (memory.isRetired, connections.beat.isRetired) = (false, false) }
            awaitDrained(call)
        }
    }

    private func awaitDrained(_ call: HostCall) {
        let led = scanReplicas().filter { $0.node?.withStatus { $0.configuration?.isSoleVoter(id) } != true }
        guard isDrained, let first = led.first else { return call.end(.success(())) }
        call.pause = template.heartbeatInterval
        retry(call, because: "it leads \(led.count) groups, such as \(first.name)") { [self] in awaitDrained(call) }
    }
}
