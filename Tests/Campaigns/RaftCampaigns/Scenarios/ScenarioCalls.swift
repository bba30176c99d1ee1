internal import Raft

/// The calls of a scenario and their results.
final class ScenarioCalls: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    final class Call: @unchecked Sendable {
        // @unchecked: used only by the thread that runs the scheduler.
        fileprivate(set) var state = CallState.pending
        fileprivate(set) var error: RaftError?
        /// For a write, the entry that was applied. For a read, the last entry that it saw.
        fileprivate(set) var index: LogIndex?
        /// For a read, the value of its key.
        fileprivate(set) var value: String?
        /// For a write, the number of its command.
        fileprivate(set) var serial: UInt64?
        /// For a write, whether it had the intended effect.
        fileprivate(set) var isDone = false
        /// For a write in a session, its id.
        fileprivate var request: SessionRequest?
        fileprivate var command: SimulatedStore.Command?
        /// For a write, whether it was acknowledged but a recovery continued without it.
        fileprivate var isLost = false
    }

    /// The result of a read.
    private struct Look: Sendable {
        var last: LogIndex
        var value: String?
    }

    private var checker: SafetyChecker
    private var named: [String: [Call]] = [:]
    private var all: [Call] = []
    private var sessions: [String: SessionNumbers] = [:]
    /// The sessions that were opened before a recovery.
    private var earlierSessions: Set<SessionID> = []
    private var nextSerial: UInt64 = 1

    init(checker: SafetyChecker) { self.checker = checker }

    /// Continues with a recovered cluster. Writes that are missing from its history are lost, even if acknowledged.
    func goOn(by checker: SafetyChecker) {
        self.checker = checker
        earlierSessions.formUnion(sessions.values.map(\.session))
        for call in all where call.state == .ok {
            if let serial = call.serial, checker.appliedIndex(serial) == nil { call.isLost = true }
        }
    }

    subscript(name: String) -> [Call]? { named[name] }

    private func add(_ name: String?) -> Call {
        let call = Call()
        all.append(call)
        if let name { named[name, default: []].append(call) }
        return call
    }

    private func settle(_ call: Call, _ error: RaftError) {
        call.error = error
        call.state = error.outcome == .unknown ? .unknown : .refused
    }

    @discardableResult
    func put(
        _ key: String, _ value: String, padding: Int = 0, at node: RaftNode<SimulatedStore>, name: String?
    ) -> Call {
        let call = add(name)
        let serial = nextSerial
        nextSerial += 1
        call.serial = serial
        node.propose(.init(serial: serial, key: key, .put(value), padding: padding)) { [self] result in
            switch result {
            case .success(let output):
                let index = output.index
                call.state = .ok
                call.index = index
                if checker.applied[index]?.serial != serial {
                    checker.fail(
                        "I5", "a write was acknowledged at entry \(index), but that entry holds another command")
                }
            case .failure(let error): settle(call, error)
            }
        }
        return call
    }

    // MARK: Sessions

    /// Opens a session. The call with the same name completes when it is open.
    func register(_ name: String, at node: RaftNode<SimulatedStore>) {
        let call = add(name)
        node.sessions.register { [self] result in
            switch result {
            case .success(let session):
                call.state = .ok
                sessions[name] = SessionNumbers(session)
            case .failure(let error): settle(call, error)
            }
        }
    }

    func close(_ session: String, at node: RaftNode<SimulatedStore>, name: String) -> Bool {
        guard let numbers = sessions[session] else { return false }
        let call = add(name)
        node.sessions.close(numbers.session) { [self] result in
            switch result {
            case .success: call.state = .ok
            case .failure(let error): settle(call, error)
            }
        }
        return true
    }

    func put(
        _ key: String, _ value: String, in session: String, at node: RaftNode<SimulatedStore>, name: String?
    ) -> Bool {
        guard let request = sessions[session]?.next() else { return false }
        let call = add(name)
        call.serial = nextSerial
        nextSerial += 1
        call.request = request
        call.command = .init(serial: call.serial!, key: key, .append(value))
        propose(call, call, at: node) { [self] error in
            // Like the client library: the recovered cluster has no such session, so the command certainly had no
            // effect.
            if error.code == .sessionExpired, earlierSessions.contains(request.session) {
                beginAgain(session, for: call, at: node)
            } else {
                settle(call, error)
            }
        }
        return true
    }

    /// Opens another session, and sends the command again as the first one in it.
    private func beginAgain(_ session: String, for call: Call, at node: RaftNode<SimulatedStore>) {
        node.sessions.register { [self] result in
            switch result {
            case .success(let id):
                var numbers = SessionNumbers(id)
                call.request = numbers.next()
                sessions[session] = numbers
                propose(call, call, at: node) { [self] in settle(call, $0) }
            case .failure(let error): settle(call, error)
            }
        }
    }

    /// Sends the same command again, with the same sequence number.
    func retry(_ first: String, at node: RaftNode<SimulatedStore>, name: String) -> Bool {
        guard let first = named[first]?.last, first.request != nil else { return false }
        let call = add(name)
        propose(first, call, at: node) { [self] in settle(call, $0) }
        return true
    }

    /// Marks the reply as received. The next command of the session reports this to the cluster.
    func acknowledge(_ name: String) -> Bool {
        guard let request = named[name]?.last?.request,
            let session = sessions.first(where: { $0.value.session == request.session })?.key
        else { return false }
        sessions[session]?.answered(request.sequence)
        return true
    }

    private func propose(
        _ first: Call, _ call: Call, at node: RaftNode<SimulatedStore>, failed: @escaping @Sendable (RaftError) -> Void
    ) {
        guard let command = first.command, let request = first.request else { return }
        node.propose(command, options: ProposalOptions(session: request)) { [self] result in
            switch result {
            case .success(let output):
                call.state = .ok
                call.index = output.index
                call.isDone = output.isDone
                if checker.applied[output.index]?.serial != command.serial {
                    checker.fail(
                        "I5", "a write was acknowledged at entry \(output.index), but that entry holds another command")
                }
            case .failure(let error): failed(error)
            }
        }
    }

    @discardableResult
    func read(_ key: String, at node: RaftNode<SimulatedStore>, _ consistency: ReadConsistency, name: String?) -> Call {
        let call = add(name)
        let acknowledged =
            all.filter { $0.serial != nil && $0.state == .ok && !$0.isLost }.compactMap(\.index).max() ?? 0
        let floor = consistency == .local ? 0 : acknowledged
        let settled = { @Sendable [self] (result: Result<Result<Look, any Error>, RaftError>) in
            switch result {
            case .success(let value):
                guard let look = try? value.get() else { return }
                call.state = .ok
                call.index = look.last
                call.value = look.value
                if look.last < floor {
                    checker.fail(
                        "I16",
                        "a read saw the state after entry \(look.last), although entry \(floor) was already acknowledged"
                    )
                }
            case .failure(let error): settle(call, error)
            }
        }
        node.readOnce(consistency, { Look(last: $0.last, value: $0.values[key]) }, completion: settled)
        return call
    }

    func ask(_ change: RequestedChange, at node: RaftNode<SimulatedStore>, name: String?) {
        let call = add(name)
        checker.asked(change.request)
        node.membership.perform(
            change.request, forced: change.isForced,
            ifUnchangedSince: change.isGuarded ? node.status.configurationID : nil, timeout: change.timeout,
            completion: settle(call))
    }

    func snapshot(at node: RaftNode<SimulatedStore>, name: String?) {
        node.triggerSnapshot(completion: settle(add(name)))
    }

    func push(to peer: NodeID?, at node: RaftNode<SimulatedStore>, name: String?) {
        node.pushSnapshot(to: peer, completion: settle(add(name)))
    }

    private func settle<Value>(_ call: Call) -> @Sendable (Result<Value, RaftError>) -> Void {
        { [self] result in
            switch result {
            case .success: call.state = .ok
            case .failure(let error): settle(call, error)
            }
        }
    }

    func transfer(at node: RaftNode<SimulatedStore>, to target: NodeID?, name: String?) {
        let call = add(name)
        node.leadership.transfer(to: target) { [self] result in
            switch result {
            case .success: call.state = .ok
            case .failure(let error): settle(call, error)
            }
        }
    }

    /// Checks at the end that every acknowledged write exists, and that no refused one does.
    func checkOutcomes() {
        for call in all {
            guard let serial = call.serial else { continue }
            let places = checker.appliedIndex(serial).map { [$0] } ?? []
            if call.state == .ok, !call.isLost, places != [call.index!] {
                checker.fail("I7", "the write acknowledged at entry \(call.index!) is lost")
            }
            if call.state == .refused, !places.isEmpty {
                checker.fail("I19", "a write was refused, but was applied at \(places)")
            }
        }
    }

    /// Returns the command for a generated entry. Equal ids always have equal commands.
    static func payload(of id: LogID) -> [UInt8] {
        let serial = 1 << 50 | id.term.rawValue << 24 | id.index.rawValue
        var bytes: [UInt8] = []
        SimulatedStore.Command(serial: serial, key: "x", .put("\(id)")).encode(into: &bytes)
        return bytes
    }
}
