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
    typealias Reports = [(host: NodeID, report: GroupReport)]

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

    /// Asks all hosts. `done` gets the answers in the order of the hosts, and why the others gave none.
    func askAll(
        _ request: GroupRequest, _ name: String, of chosen: [NodeID]? = nil,
        _ done: @escaping @Sendable (Reports, _ failures: [NodeID: RaftError]) -> Void
    ) {
        let results = Locked<[NodeID: Result<GroupReport, RaftError>]>([:])
        let hosts = chosen ?? ([id] + board.peers.keys).sorted()
        let all = Countdown(on: loop) {
            let results = results.withLock { $0 }
            done(
                hosts.compactMap { host in (try? results[host]?.get()).map { (host, $0) } },
                results.compactMapValues { if case .failure(let error) = $0 { error } else { nil } })
        }
        for host in hosts {
            let answered = all.add()
            board.ask(host, request, name) { result in
                results.withLock { $0[host] = result }
                answered()
            }
        }
        all.begin()
    }

    // MARK: Create

    /// Ends once the group exists and has a leader.
    package func create(_ name: String, on hosts: [NodeID], within timeout: Duration, _ call: HostCall) {
        if let fault = FoundingRules.fault(ofName: name) { return call.end(.failure(fault)) }
        guard !hosts.isEmpty, Set(hosts).count == hosts.count else {
            return call.end(
                .failure(RaftError(.invalidConfiguration, "group \(name) needs different hosts, not \(hosts)")))
        }
        run(call, "creating group \(name)", timeout) { [self] in create(name, on: hosts.sorted(), call) }
    }

    private func create(_ name: String, on hosts: [NodeID], _ call: HostCall) {
        askAll(.inquire, name) { [self] reports, failures in
            let again: @Sendable () -> Void = { [self] in create(name, on: hosts, call) }
            @Sendable func act(on decision: FoundingRules.Decision, _ failure: RaftError?) {
                switch decision {
                case .refuse(let error): call.end(.failure(error))
                case .wait(let host): retry(call, because: failure?.message ?? "host \(host) has not answered", again)
                case .exists: awaitLeader(name, call)
                case .spread(let founding): spread(founding, name, to: founding.voters[...], act)
                }
            }
            let decision = FoundingRules.decide(name, on: hosts.map { ($0, address(of: $0) ?? "") }, reports: reports)
            if let stranger = hosts.first(where: { address(of: $0) == nil }) {
                switch decision {
                case .wait: return call.end(.failure(unknown(stranger)))
                // A founder was retired.
                case .spread: return awaitLeader(name, call)
                case .exists, .refuse: break
                }
            }
            // A group that has a leader needs no founder to answer.
            if case .spread = decision, reports.contains(where: { $0.host == $0.report.leader }), !failures.isEmpty {
                return awaitLeader(name, call)
            }
            act(on: decision, hosts.compactMap { failures[$0] }.first)
        }
    }

    /// Gives the first configuration to these founders, one after another.
    func spread(
        _ founding: ClusterConfiguration, _ name: String, to founders: ArraySlice<NodeID>,
        _ done: @escaping @Sendable (FoundingRules.Decision, RaftError?) -> Void
    ) {
        guard let host = founders.first else {
            let number = FoundingRules.incarnation(founding: name, in: Incarnation(rawValue: 0)).rawValue
            board.ask(founding.voters[Int(number % UInt64(founding.voters.count))], .campaign, name) { _ in }
            return done(.exists, nil)
        }
        board.ask(host, .found(founding), name) { [self] result in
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
        if let replica = replicas[name], replica.node != nil, !replica.port.isStopped {
            return report(name).leader == nil ? retry(call, because: "it has no leader", again) : call.end(.success(()))
        }
        if let error = stopReason(of: name) {
            return call.end(.failure(error))
        }
        askAll(.inquire, name) { [self] reports, _ in
            if reports.contains(where: { $0.report.knowledge == .deleted }) {
                return call.end(.failure(FoundingRules.deleted(name)))
            }
            guard Self.leader(in: reports) != nil else { return retry(call, because: "it has no leader", again) }
            call.end(.success(()))
        }
    }

    /// A host that leads by its own word, and preferably also by the word of others.
    private static func leader(in reports: Reports) -> NodeID? {
        let leaders = reports.filter { $0.host == $0.report.leader && successor(of: $0, in: reports) == nil }.map(
            \.host)
        return leaders.max { a, b in reports.count { $0.report.leader == a } < reports.count { $0.report.leader == b } }
    }

    /// A host at which the group was recovered without this replica.
    static func successor(of one: Reports.Element, in reports: Reports) -> NodeID? {
        reports.first { $0.report.supersedes(one.host, one.report.incarnation, of: one.report.generation) }?.host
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
        askAll(.inquire, name) { [self] reports, failures in
            let knowledge = reports.map(\.report.knowledge)
            if knowledge.contains(.deleted) || failures.isEmpty && !knowledge.contains(.replica) {
                return call.end(.failure(absent(name)))
            }
            guard let leader = Self.leader(in: reports) else {
                return retry(call, because: "it has no leader; if its majority is lost for good, recover it", again)
            }
            let generations = Set(
                reports.filter { Self.successor(of: $0, in: reports) == nil }.compactMap(\.report.generation))
            guard generations.count <= 1 else {
                let text =
                    "there are two groups \(name); discard the replicas of one with `raft group delete \(name) --on HOST`"
                return call.end(.failure(RaftError(.invalidConfiguration, text)))
            }
            board.ask(leader, .move(from: source, to: target), name) { [self] result in
                switch result {
                case .success(let report) where report.isDone: call.end(.success(()))
                case .success:
                    call.pause = .milliseconds(5)
                    retry(call, because: "host \(target) is being added", again)
                case .failure(let error) where [.invalidConfiguration, .unknownNode].contains(error.code):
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
                if host != id { board.learn(host, at: address) }
                let removed = report(name).configuration?.removed.last { $0.id == host }?.incarnation
                board.ask(host, .join(replacing: removed), name) { call.end($0.map { _ in }) }
            })
    }

    // MARK: Delete

    /// - Parameter force: whether to remove the replicas without a leader that commits the group's end.
    package func delete(_ name: String, force: Bool, within timeout: Duration, _ call: HostCall) {
        if let fault = FoundingRules.fault(ofName: name) { return call.end(.failure(fault)) }
        run(call, "deleting group \(name)", timeout) { [self] in delete(name, hasEnded: force, call) }
    }

    private func delete(_ name: String, hasEnded: Bool, _ call: HostCall) {
        let again: @Sendable () -> Void = { [self] in delete(name, hasEnded: hasEnded, call) }
        askAll(.inquire, name) { [self] reports, failures in
            let knowing = reports.filter { $0.report.knowledge != .unknown }
            if knowing.isEmpty, failures.isEmpty { return call.end(.failure(absent(name))) }
            if !knowing.isEmpty, hasEnded || knowing.contains(where: { $0.report.knowledge == .deleted }) {
                // A host that does not answer learns it from the first one that it calls.
                return askAll(.bury, name, of: knowing.map(\.host)) { [self] _, failures in
                    guard let first = failures.min(by: { $0.key < $1.key }) else { return call.end(.success(())) }
                    retry(call, because: first.value.message, again)
                }
            }
            guard let leader = Self.leader(in: reports) else {
                return retry(
                    call, because: "it has no leader; if it never will, recover it or force the deletion", again)
            }
            board.ask(leader, .end, name) { [self] result in
                if case .failure(let error) = result { return retry(call, because: error.message, again) }
                delete(name, hasEnded: true, call)
            }
        }
    }

    // MARK: Drain

    /// Ends once this host leads no group that another host could lead, or at once if the drain is ended.
    package func drain(_ isWanted: Bool, within timeout: Duration, _ call: HostCall) {
        run(call, "draining host \(id)", timeout) { [self] in
            isDrained = isWanted
            awaitDrained(call)
        }
    }

    private func awaitDrained(_ call: HostCall) {
        let led = takeCensus().filter { $0.node?.withStatus { $0.configuration?.isSoleVoter(id) } != true }
        guard isDrained, let first = led.first else { return call.end(.success(())) }
        call.pause = template.heartbeatInterval
        retry(call, because: "it leads \(led.count) groups, such as \(first.name)") { [self] in awaitDrained(call) }
    }
}
