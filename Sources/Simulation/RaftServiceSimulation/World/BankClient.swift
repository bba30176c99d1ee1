/// Sends payments to one group, and repeats each until it has a final answer: in batches of a session, or alone with an
/// idempotency key.
final class BankClient: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private struct Payment {
        let command: [UInt8]
        let transfers: [Int]
        /// Set if the payment is repeated although it was answered.
        var firstReply: [UInt8]?
    }

    /// The transfers whose payment was refused for good.
    private(set) var refused: Set<Int> = []
    var batchCounts = BatchCounts()
    /// Whether it repeats answered payments in later batches, and waits until a leader that is cut off steps down.
    var testsBatches = false
    private let group: Int
    private unowned let world: ServiceWorld
    private let lifetime = ProcessLifetime(node: SimulatedCalls.clientID)
    private let calls: SimulatedCalls
    private var session: SessionID?
    private var lastSequence: UInt64 = 0
    /// The unanswered payments of the session, by their sequence numbers.
    private var unanswered: [UInt64: Payment] = [:]
    private var isSending = false
    private var keyedCount = 0

    init(of group: Int, in world: ServiceWorld) throws {
        self.group = group
        self.world = world
        calls = try SimulatedCalls(from: lifetime, in: world)
    }

    var openCount: Int { unanswered.count + keyedCount }

    /// Gives up all calls.
    func end() { lifetime.isAlive = false }

    func pay(_ orders: [BankAccount.Order], from sender: String, withKey: Bool) throws {
        let message = BankAccount.Pay(orders: orders)
        let command =
            withKey
            ? try BankGroup.Command(message, to: sender, key: "\(orders[0].number)")
            : try BankGroup.Command(message, to: sender)
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        let payment = Payment(command: bytes, transfers: orders.map(\.number))
        if withKey {
            keyedCount += 1
            return sendAlone(payment)
        }
        lastSequence += 1
        unanswered[lastSequence] = payment
        if !isSending { sendBatch() }
    }

    private func sendAlone(_ payment: Payment) {
        let request = ProposeRequest(command: payment.command, session: nil, forwards: world.chance(30))
        calls.attempt(ClientMethods.propose, request.encoded(), in: group) { [self] answer in
            // A caller that has crashed repeats even what was answered.
            guard settle(payment, by: answer), !world.chance(20) else { return later { [self] in sendAlone(payment) } }
            keyedCount -= 1
        }
    }

    private func sendBatch() {
        let batch = unanswered.sorted { $0.key < $1.key }
        isSending = !batch.isEmpty
        guard let lowest = batch.first?.key else { return }
        guard let session else { return register() }
        let request = ProposeBatchRequest(
            commands: batch.map { $0.value.command[...] },
            sessions: batch.map { SessionRequest(session: session, sequence: $0.key, lowestUnanswered: lowest) })
        let timeout: Duration? = testsBatches ? .seconds(8) : nil
        calls.attempt(ClientMethods.proposeBatch, request.encoded(), in: group, within: timeout) { [self] answer in
            let results = (try? BatchResponse(decoding: answer.get()).results) ?? []
            let hasRepetition = zip(batch, results).contains { $0.value.firstReply != nil && $1.failure == nil }
            batchCounts.note(results, hasRepetition: hasRepetition)
            for ((sequence, payment), result) in zip(batch, results) { receive(result, for: payment, sequence) }
            later(sendBatch)
        }
    }

    private func receive(_ result: Result<[UInt8], RPCStatus>, for payment: Payment, _ sequence: UInt64) {
        guard settle(payment, by: result) else { return calls.forgetLeader(of: group) }
        let reply = try? result.get()
        if let first = payment.firstReply, reply != first {
            world.fail("M7", "command \(sequence) for group \(group) was answered with \(first), and then \(result)")
        }
        if testsBatches, reply != nil, world.chance(20) {
            unanswered[sequence]?.firstReply = reply
        } else {
            unanswered[sequence] = nil
        }
    }

    private func register() {
        calls.attempt(ClientMethods.registerSession, RegisterSessionRequest().encoded(), in: group) { [self] answer in
            session = try? RegisterSessionResponse(decoding: answer.get()).session
            later(sendBatch)
        }
    }

    /// Returns whether the answer is final.
    private func settle(_ payment: Payment, by answer: Result<[UInt8], RPCStatus>) -> Bool {
        guard let failure = answer.failure else {
            for number in payment.transfers { world.ledger.acknowledge(number) }
            return true
        }
        guard failure.detail?.code == RaftError.Code.invalidConfiguration.description else { return false }
        refused.formUnion(payment.transfers)
        return true
    }

    private func later(_ body: @escaping () -> Void) {
        world.scheduler.schedule(after: world.time(upTo: 200), lifetime: lifetime, body)
    }
}
