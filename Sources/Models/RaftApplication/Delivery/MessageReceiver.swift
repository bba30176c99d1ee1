internal import Raft

/// Proposes the messages that arrive at a leader, and acknowledges them once they are applied.
///
/// It does not look for duplicates; the replicated ``Inbox`` does. During the pause of a backup, batches wait here.
final class MessageReceiver<Machine: ReplicatedApplication>: BatchReceiver {
    private struct Pause {
        /// Tells this pause from earlier ones, whose timers may still fire.
        var number = 0
        var isActive = false
        var waiting: [WaitingBatch] = []
    }

    private struct WaitingBatch {
        let batch: EncodedBatch
        let loop: any Loop
        let done: @Sendable (BatchResult) -> Void
    }

    private static var longestPause: Duration { .seconds(5) }
    private static var stopped: RaftError { RaftError(.stopped, "the node has stopped") }

    let maximumCommandBytes: Int
    let batchLimit: BatchLimit
    let onResume = LockedFunction<Void>()
    private weak let node: RaftNode<HostedApplication<Machine>>?
    private let admission: BatchAdmission<Machine>
    private let currentTransport = Locked<(any BatchTransport)?>(nil)
    private let currentPause = Locked(Pause())

    init(
        _ node: RaftNode<HostedApplication<Machine>>, _ actors: ActorHooks<Machine>, pressure: MessagePressure,
        readerCheck: ReaderCheck<Machine>?, maximumCommandBytes: Int
    ) {
        self.node = node
        self.maximumCommandBytes = maximumCommandBytes
        batchLimit = BatchLimit { [loop = node.loop] in loop.now }
        admission = BatchAdmission(
            actors, pressure: pressure, readerCheck: readerCheck, maximumCommandBytes: maximumCommandBytes)
    }

    var pressure: MessagePressure { admission.pressure }

    var transport: (any BatchTransport)? {
        get { currentTransport.withLock { $0 } }
        set { currentTransport.withLock { $0 = newValue } }
    }

    func receive(_ batch: EncodedBatch, on loop: any Loop, _ done: @escaping @Sendable (BatchResult) -> Void) {
        guard let node else { return done(.failure(Self.stopped)) }
        let mustWait = currentPause.withLock { pause in
            if pause.isActive { pause.waiting.append(WaitingBatch(batch: batch, loop: loop, done: done)) }
            return pause.isActive
        }
        guard !mustWait else { return }
        // A message is admitted only if every replica can decode it.
        var commands: [EncodedCommand]
        do { commands = try admission.admit(batch.prefix(batchLimit.limit), at: node) } catch {
            return done(.failure(RaftError(error, or: .corrupt)))
        }
        let spans = node.settings.tracer.map { DeliverySpans(of: batch, as: &commands, $0, on: node.settings.id) }
        node.propose(commands, options: ProposalOptions(timeout: .seconds(30))) { output in
            var bytes: [UInt8] = []
            if case .acknowledgement(let acknowledgement) = output.content { bytes.put(acknowledgement) }
            return .success(bytes)
        } completion: { replies in
            spans?.end(with: replies)
            // The acknowledgement of the last applied entry covers those before it.
            for case .unencoded(let encode) in replies.reversed() { return done(encode()) }
            guard case .failure(let error)? = replies.first else { return done(.failure(Self.stopped)) }
            done(.failure(error))
        }
    }

    // MARK: Backups

    var isPaused: Bool { currentPause.withLock { $0.isActive } }

    func progress(_ done: @escaping @Sendable (Result<DeliveryProgress, RaftError>) -> Void) {
        readState(failing: done) { machine, _ in done(.success(machine.context.messageStore.progress)) }
    }

    func pause(_ done: @escaping @Sendable (Result<DeliveryProgress, RaftError>) -> Void) {
        readState(failing: done) { [self] machine, node in
            let progress = machine.context.messageStore.progress
            // A service without such messages is saved group by group, and would not end the pause.
            if !progress.isEmpty {
                let number = currentPause.withLock { pause in
                    pause.number += 1
                    pause.isActive = true
                    return pause.number
                }
                node.loop.after(Self.longestPause, Block { [self] in resume(number) })
            }
            done(.success(progress))
        }
    }

    func saveAndResume(_ done: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void) {
        let number = currentPause.withLock { $0.number }
        readState(failing: done) { [self] machine, node in
            machine.messageApplier?.onSnapshot.set { [weak self] in self?.resume(number) }
            node.triggerSnapshot { [self] result in
                resume(number)
                done(result)
            }
        }
    }

    private func resume(_ number: Int) {
        let ended: Pause? = currentPause.withLock { pause in
            guard pause.isActive, pause.number == number else { return nil }
            return exchange(&pause, with: Pause(number: number))
        }
        guard let ended else { return }
        for waiting in ended.waiting {
            waiting.loop.post(Block { [self] in receive(waiting.batch, on: waiting.loop, waiting.done) })
        }
        onResume(())
    }

    private func readState<Value>(
        failing done: @escaping @Sendable (Result<Value, RaftError>) -> Void,
        _ body: @escaping @Sendable (borrowing HostedApplication<Machine>, RaftNode<HostedApplication<Machine>>) -> Void
    ) {
        guard let node else { return done(.failure(Self.stopped)) }
        node.readState(.linearizable, timeout: Self.longestPause, forClient: true) {
            body($0, node)
        } failure: {
            done(.failure($0))
        }
    }
}
