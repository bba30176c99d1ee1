internal import Raft

// Creates a group by `FoundingRules`: the hosts agree on its first configuration, and then each founder gets that.

extension GroupOperations {
    /// One attempt to create a group, with the answers of the hosts at its beginning.
    private struct Attempt: Sendable {
        let name: String
        let hosts: [NodeID]
        let reports: Reports
        let silent: [NodeID]
        let call: HostCall
    }

    func create(_ name: String, on hosts: [NodeID], _ call: HostCall) {
        let hosts = hosts.sorted()
        connections.askAll(.inquire, name) { reports, failures in
            let decision = FoundingRules.decide(
                name, on: hosts.map { ($0, connections.address(of: $0) ?? "") }, reports: reports,
                policy: firstPolicy(on: hosts))
            if let stranger = hosts.first(where: { connections.address(of: $0) == nil }) {
                switch decision {
                case .wait: return call.end(.failure(connections.refusal(ofUnknown: stranger)))
                // A founder was retired.
                case .spread: return awaitLeader(name, call)
                case .claim, .exists, .refuse: break
                }
            }
            // A group that has a leader needs no founder to answer.
            if case .spread = decision, reports.contains(where: { $0.host == $0.report.leader }), !failures.isEmpty {
                return awaitLeader(name, call)
            }
            let attempt = Attempt(
                name: name, hosts: hosts, reports: reports, silent: failures.keys.sorted(), call: call)
            act(on: decision, attempt, failure: hosts.compactMap { failures[$0] }.first)
        }
    }

    private func firstPolicy(on founders: [NodeID]) -> ClusterConfiguration.Policy {
        var beats = connections.peers.compactMapValues(\.beat)
        var own = connections.beat
        own.version = template.environment.supportedVersion
        own.versionsInUse = context.conditions.versionsInUse
        beats[id] = own
        // The messages of actors reach all hosts.
        return FoundingRules.policy(among: beats, runningProgram: settings.layout == nil ? founders : Array(beats.keys))
    }

    private func retry(_ attempt: Attempt, because obstacle: String) {
        context.retry(attempt.call, because: obstacle) { create(attempt.name, on: attempt.hosts, attempt.call) }
    }

    /// - Parameter failure: why a founder has not answered.
    private func act(on decision: FoundingRules.Decision, _ attempt: Attempt, failure: RaftError? = nil) {
        switch decision {
        case .refuse(let error): attempt.call.end(.failure(error))
        case .wait(let host): retry(attempt, because: failure?.message ?? "host \(host) has not answered")
        case .exists: awaitLeader(attempt.name, attempt.call)
        case .claim(let founding, let ballot):
            if founding.voters == attempt.hosts, let refusal = connections.refusal(ofRetired: attempt.hosts) {
                return attempt.call.end(.failure(refusal))
            }
            if let doubt = backups.doubt(aboutCreating: attempt.name, without: attempt.silent) {
                return retry(attempt, because: doubt)
            }
            claim(founding, ballot: ballot, of: attempt.reports.map(\.host), isPromised: false, attempt)
        case .spread(let founding):
            let founders = attempt.reports.filter { founding.isVoter($0.host) }.map(\.report)
            // The group has changed its members since, and its replicas know better who is missing.
            if founders.contains(where: { $0.knowledge != .unknown && $0.founding == nil }) {
                return awaitLeader(attempt.name, attempt.call)
            }
            if let failure { return retry(attempt, because: failure.message) }
            spread(founding, to: FoundingRules.absentees(of: founding, attempt.reports)[...], attempt)
        }
    }

    /// Runs both phases of the agreement: the hosts first promise the ballot, and then accept the configuration.
    private func claim(
        _ founding: ClusterConfiguration, ballot: UInt64, of hosts: [NodeID], isPromised: Bool, _ attempt: Attempt
    ) {
        let writing = hosts.filter { connections.beat(of: $0)?.isStalled != true }
        let request = GroupRequest.claim(ballot: ballot, isPromised ? founding : nil)
        connections.askAll(request, attempt.name, of: writing) { reports, _ in
            let met = Set([id] + directory.metIDs + backups.roll)
            if let obstacle = FoundingRules.obstacle(to: founding, ballot: ballot, reports, met: met) {
                retry(attempt, because: obstacle)
            } else if isPromised {
                act(on: .spread(founding), attempt)
            } else {
                claim(founding, ballot: ballot, of: reports.map(\.host), isPromised: true, attempt)
            }
        }
    }

    /// Gives the first configuration to these founders, one after another.
    private func spread(_ founding: ClusterConfiguration, to founders: ArraySlice<NodeID>, _ attempt: Attempt) {
        let name = attempt.name
        guard let host = founders.first else {
            // A hash of the name picks the first candidate, which spreads the leaders over the hosts.
            let number = FoundingRules.incarnation(founding: name, in: Incarnation(rawValue: 0)).rawValue
            connections.ask(founding.voters[Int(number % UInt64(founding.voters.count))], .campaign, name) { _ in }
            return act(on: .exists, attempt)
        }
        connections.ask(host, .found(founding), name) { result in
            switch result {
            case .failure(let error): act(on: .wait(for: host), attempt, failure: error)
            case .success(let report):
                if let decision = FoundingRules.decide(name, after: report, to: founding) {
                    return act(on: decision, attempt)
                }
                spread(founding, to: founders.dropFirst(), attempt)
            }
        }
    }
}
