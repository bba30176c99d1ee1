internal import RaftProcess

/// Writes a ``DevRecord`` for each command, or each call of an actor, on one member of `dev`.
///
/// Under load it leaves calls out, so that `dev` stays fast. A difference in a state then shows at a later call.
/// It compares about 5,000 values a second, and leaves out a state with more than 20,000 values.
package final class DevRecorder: Sendable {
    /// Names the file to which the members of `dev` append. It is no setting of `serve`.
    package static let variable = "SWIFT_RAFT_DEV_CALLS"

    // In units of `CodedDigest.cost`.
    private static let maximumCost = 20_000
    private static let maximumCredit = 100_000.0
    private static let creditPerSecond = 5000.0

    private struct Credit {
        var amount = maximumCredit
        var countedAt = ContinuousClock.now
    }

    /// Such as `host 2`.
    private let member: String
    private let write: @Sendable ([UInt8]) -> Void
    private let credit = Locked(Credit())

    init(member: String, write: @escaping @Sendable ([UInt8]) -> Void) {
        self.member = member
        self.write = write
    }

    package convenience init(member: String, path: String, logger: Logger) throws(RaftError) {
        let file = Locked(try LineFile(path, of: "the calls that `dev` compares", logger: logger))
        self.init(member: member) { line in file.withLock { _ = $0.write(line) } }
    }

    package func observer(of group: String) -> any ActorObserver { Replica(group: group, recorder: self) }

    private func hasCredit() -> Bool {
        credit.withLock { credit in
            let now = ContinuousClock.now
            let earned = (now - credit.countedAt) / .seconds(1) * Self.creditPerSecond
            credit = Credit(amount: min(credit.amount + earned, Self.maximumCredit), countedAt: now)
            return credit.amount > 0
        }
    }

    private func record(_ outcome: ActorOutcome, as call: String) {
        var withoutState = outcome
        withoutState.state = nil
        guard let digest = digest(of: outcome) ?? digest(of: withoutState) else { return }
        write(DevRecord.line(member: member, call: call, cause: "\(outcome.cause) to \(outcome.actor)", digest))
    }

    private func digest(of outcome: some Encodable) -> CodedDigest? {
        let digest = try? CodedDigest(of: outcome, keepsParts: true) { $0 <= Self.maximumCost }
        let cost = digest?.cost ?? .max
        credit.withLock { $0.amount -= Double(min(cost, Self.maximumCost)) }
        // Only the final cost is the same on all members.
        return cost <= Self.maximumCost ? digest : nil
    }

    /// Numbers the calls within each entry.
    private final class Replica: ActorObserver {
        private struct Position {
            var entry: LogIndex = 0
            var number = 0
        }

        private let group: String
        private let recorder: DevRecorder
        private let last = Locked(Position())

        init(group: String, recorder: DevRecorder) {
            self.group = group
            self.recorder = recorder
        }

        func actorWasCalled(in entry: LogIndex, outcome: () -> ActorOutcome) {
            let number = last.withLock { last in
                last = Position(entry: entry, number: last.entry == entry ? last.number + 1 : 0)
                return last.number
            }
            if recorder.hasCredit() { recorder.record(outcome(), as: "\(group) \(entry) \(number)") }
        }
    }
}

extension DevRecorder: ApplyObserver {
    /// All that must be the same on every node after one command.
    private struct CommandOutcome: Encodable {
        var state: (any Encodable)?
        let reply: (any Encodable)?
        /// The state of an application has named parts, of which the program's own is `state`.
        let hasParts: Bool

        private enum CodingKeys: String, CodingKey {
            case state, reply
            case parts = ""
        }

        func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: CodingKeys.self)
            if let state { try container.encode(state, forKey: hasParts ? .parts : .state) }
            if let reply { try container.encode(reply, forKey: .reply) }
        }
    }

    package func began(_ machine: some StateMachine, at index: LogIndex, _ settings: Configuration) {}

    package func applied<Machine: StateMachine>(
        _ entry: CommandBatch<Machine.Command>, to machine: Machine, output: Machine.Output?, _ settings: Configuration
    ) {
        guard let output, hasCredit() else { return }
        let hooks = Machine.machineHooks
        let reply: any Sendable = hooks?.programOutput(output) ?? output
        let outcome = CommandOutcome(
            state: CodedState.of(machine)?.value, reply: reply as? any Encodable, hasParts: hooks != nil)
        var withoutState = outcome
        withoutState.state = nil
        guard let digest = digest(of: outcome) ?? digest(of: withoutState) else { return }
        var command = "no command"
        try? entry.forEachCommand { own, _ in command = "\(hooks?.shownCommand(own) ?? own)" }
        let index = entry.through.index
        write(DevRecord.line(member: member, call: "\(index)", cause: "entry \(index), \(command.prefix(300))", digest))
    }
}
