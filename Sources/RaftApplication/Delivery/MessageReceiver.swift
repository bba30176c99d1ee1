package import Raft
internal import RaftCodable
internal import Synchronization

/// What a host needs of a node whose actors get messages.
package protocol BatchReceiver: AnyObject, Sendable {
    /// Applies a batch, if this node leads.
    ///
    /// - Parameters:
    ///   - loop: where the program's decoders run after a pause. Otherwise they run on the calling thread.
    ///   - done: gets the acknowledgement.
    func receive(
        _ entries: [[UInt8]], on loop: any Loop, _ done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void)

    func setRelay(_ relay: @escaping MailCarrier)

    /// Takes a batch to this group's leader, for a sender that cannot reach it. Returns false if that is not possible.
    func passOn(_ entries: [[UInt8]], _ done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void) -> Bool

    /// Returns the progress after all that is committed. A backup pauses no group until all have answered this.
    func progress(_ done: @escaping @Sendable (Result<DeliveryProgress, RaftError>) -> Void)

    /// For a backup: takes and forgets no messages until ``saveAndResume(_:)``, or for a few seconds.
    ///
    /// If all groups pause before any is saved, then all that a snapshot has received was sent before the other snapshots.
    func pause(_ done: @escaping @Sendable (Result<DeliveryProgress, RaftError>) -> Void)

    /// Makes a snapshot, and ends the pause as soon as that has its view of the state.
    func saveAndResume(_ done: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void)
}

/// Checks the messages that arrive at a leader, and proposes them.
final class MessageReceiver<Machine: Application>: BatchReceiver {
    private struct Pause {
        var number = 0
        /// Nil unless it is paused.
        var waiting: [(loop: any Loop, work: Block)]?
    }

    private typealias Verdict = (requiredVersion: UInt32, refusal: String?)

    private static var longestPause: Duration { .seconds(5) }

    let maximumBytes: Int
    let pace: BatchLimit
    let onResume = LockedFunction<Void>()
    private weak let node: RaftNode<HostedApplication<Machine>>?
    private let program = Machine.self as? any HasMail.Type
    private let relay = Locked<MailCarrier?>(nil)
    private let pauses = Locked(Pause())
    /// The last message of each route that took long to check. This member may hand over meanwhile, and so would each leader
    /// in each attempt.
    private let slowMessages = Locked<[MessageRoute: (message: [UInt8], verdict: Verdict)]>([:])

    init(_ node: RaftNode<HostedApplication<Machine>>, maximumBytes: Int) {
        (self.node, self.maximumBytes) = (node, maximumBytes)
        pace = BatchLimit { [loop = node.loop] in loop.now }
    }

    private static var stopped: RaftError { RaftError(.stopped, "the node has stopped") }

    func receive(
        _ entries: [[UInt8]], on loop: any Loop, _ done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void
    ) {
        guard let node else { return done(.failure(Self.stopped)) }
        let waits = pauses.withLock { pause in
            pause.waiting?.append((loop, Block { [self] in receive(entries, on: loop, done) })) != nil
        }
        guard !waits else { return }
        let commands: [EncodedCommand]
        do { commands = try admit(entries, node) } catch { return done(.failure(RaftError(error, or: .corrupt))) }
        node.propose(commands, options: ProposalOptions(timeout: .seconds(30))) { output in
            var bytes: [UInt8] = []
            if case .acknowledgement(let acknowledgement) = output.content { bytes.put(acknowledgement) }
            return .success(bytes)
        } completion: { replies in
            for case .unencoded(let encode) in replies.reversed() { return done(encode()) }
            guard case .failure(let error)? = replies.first else { return done(.failure(Self.stopped)) }
            done(.failure(error))
        }
    }

    func setRelay(_ relay: @escaping MailCarrier) { self.relay.withLock { $0 = relay } }

    func passOn(_ entries: [[UInt8]], _ done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void) -> Bool {
        guard let relay = relay.withLock({ $0 }), let first = entries.first,
            case .delivery(let own)? = try? DeliveryEntry(command: first[...])
        else { return false }
        relay(Int(own.route.destination), entries, done)
        return true
    }

    /// Returns the first entries; the sender repeats the rest. Each can be applied by every member.
    private func admit(_ entries: [[UInt8]], _ node: RaftNode<HostedApplication<Machine>>) throws -> [EncodedCommand] {
        guard let program else { throw RaftError(.invalidConfiguration, "\(Machine.self) has no actors") }
        let (id, leader, version) = node.withStatus { ($0.id, $0.leader, $0.applicationVersion) }
        guard leader?.id == id else { throw RaftError(.notLeader, "node \(id) does not lead", leader: leader) }
        let (traps, current) = (node.traps, CurrentEntry())
        let subject: @Sendable () -> TrapSubject = {
            guard case .delivery(let own)? = try? DeliveryEntry(command: entries[current.position][...]),
                let message = try? AddressedMessage(decoding: own.message)
            else { return TrapSubject(.command, key: "", text: "a damaged message between actors") }
            return message.decodingSubject
        }
        let (slow, loop) = (slowMessages.withLock { $0 }, node.loop)
        let deadline = loop.now + HangWatch.interval
        return try traps.run(subject) {
            var commands: [EncodedCommand] = []
            commands.reserveCapacity(entries.count)
            for (position, entry) in entries.prefix(pace.limit).enumerated() {
                current.enter(position)
                guard case .delivery(var delivery) = try DeliveryEntry(command: entry[...]) else {
                    throw RaftError(.corrupt, "a batch holds an entry that is no message")
                }
                var message = try AddressedMessage(decoding: delivery.message)
                var (needed, refusal) = (message.requiredVersion, delivery.refusal)
                if refusal == nil, let hold = message.hold(in: traps) {
                    // Its decoder is slow at another member, and may still return.
                    guard hold.refusal.code != .unavailable else {
                        guard commands.isEmpty else { break }
                        throw hold.refusal
                    }
                    (refusal, delivery.isHeld) = (hold.refusal.message, true)
                    // The sender would run the same decoder.
                    if hold.isOfDecoding, message.purpose == .message {
                        message.body = []
                        delivery.message = message.encoded[...]
                    }
                }
                var isSlow = false
                if needed <= version, refusal == nil {
                    if let known = slow[delivery.route], known.message[...] == delivery.message {
                        ((needed, refusal), isSlow) = (known.verdict, true)
                    } else {
                        (needed, refusal) = Self.check(message, by: program)
                        isSlow = loop.now >= deadline
                        if isSlow {
                            slowMessages.withLock { $0[delivery.route] = (Array(delivery.message), (needed, refusal)) }
                        }
                    }
                }
                guard needed <= version else {
                    guard commands.isEmpty else { break }
                    throw RaftError(
                        .unsupportedByMembers,
                        "it has version \(version) of the service, and a message needs \(needed); update its hosts, and raise the version"
                    )
                }
                var bytes = entry
                if refusal != nil || entry.count > maximumBytes {
                    delivery.refusal = refusal
                    delivery.fit(into: maximumBytes)
                    bytes = DeliveryEntry.delivery(delivery).command
                }
                commands.append(EncodedCommand(bytes, requiredVersion: 0, session: nil))
                if isSlow { break }
            }
            return commands
        }
    }

    private static func check(_ message: AddressedMessage, by program: any HasMail.Type) -> Verdict {
        do { return (try program.requiredVersion(of: message), nil) } catch {
            return (message.requiredVersion, CodedValue.reason(error))
        }
    }

    // MARK: Backups

    var isPaused: Bool { pauses.withLock { $0.waiting != nil } }

    func progress(_ done: @escaping @Sendable (Result<DeliveryProgress, RaftError>) -> Void) {
        look(failing: done) { machine, _ in done(.success(machine.context.messageStore.progress)) }
    }

    func pause(_ done: @escaping @Sendable (Result<DeliveryProgress, RaftError>) -> Void) {
        look(failing: done) { [self] machine, node in
            let progress = machine.context.messageStore.progress
            // A service without such messages is saved group by group, and would not end the pause.
            if !progress.isEmpty {
                let number = pauses.withLock { pause in
                    pause = Pause(number: pause.number + 1, waiting: pause.waiting ?? [])
                    return pause.number
                }
                node.loop.after(Self.longestPause, Block { [self] in resume(number) })
            }
            done(.success(progress))
        }
    }

    func saveAndResume(_ done: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void) {
        let number = pauses.withLock { $0.number }
        look(failing: done) { [self] machine, node in
            machine.office?.onSnapshot.set { [weak self] in self?.resume(number) }
            node.triggerSnapshot { [self] result in
                resume(number)
                done(result)
            }
        }
    }

    private func resume(_ number: Int) {
        guard let waiting = pauses.withLock({ $0.number == number ? $0.waiting.take() : nil }) else { return }
        for (loop, work) in waiting { loop.post(work) }
        onResume(())
    }

    private func look<Value>(
        failing done: @escaping @Sendable (Result<Value, RaftError>) -> Void,
        _ body: @escaping @Sendable (borrowing HostedApplication<Machine>, RaftNode<HostedApplication<Machine>>) -> Void
    ) {
        guard let node else { return done(.failure(Self.stopped)) }
        node.look(.linearizable, timeout: Self.longestPause, forClient: true) {
            body($0, node)
        } failure: {
            done(.failure($0))
        }
    }
}

private final class CurrentEntry: Sendable {
    private let current = Atomic(0)

    var position: Int { current.load(ordering: .relaxed) }

    /// Not inlined: the optimizer may drop a store that only a trap would leave visible.
    @inline(never)
    func enter(_ position: Int) { current.store(position, ordering: .relaxed) }
}
