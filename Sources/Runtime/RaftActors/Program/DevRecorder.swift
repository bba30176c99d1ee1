/// Writes a ``DevRecord`` for each call of an actor on one host of `dev`.
///
/// Under load it leaves calls out, so that `dev` stays fast. A difference in a state then shows at a later call.
/// It compares about 5,000 values a second, and leaves out the state of an actor with more than 20,000 values.
final class DevRecorder: Sendable {
    /// Names the file to which the hosts of `dev` append. It is no setting of `serve`.
    static let variable = "SWIFT_RAFT_DEV_CALLS"

    // In units of `CodedDigest.cost`.
    private static let maximumCost = 20_000
    private static let maximumCredit = 100_000.0
    private static let creditPerSecond = 5000.0

    private struct Credit {
        var amount = maximumCredit
        var countedAt = ContinuousClock.now
    }

    private let host: NodeID
    private let write: @Sendable ([UInt8]) -> Void
    private let credit = Locked(Credit())

    init(host: NodeID, write: @escaping @Sendable ([UInt8]) -> Void) {
        self.host = host
        self.write = write
    }

    convenience init(host: NodeID, path: String, logger: Logger) throws(RaftError) {
        let file = Locked(try LineFile(path, of: "the calls that `dev` compares", logger: logger))
        self.init(host: host) { line in file.withLock { _ = $0.write(line) } }
    }

    func observer(of group: String) -> any ActorObserver { Replica(group: group, recorder: self) }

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
        write(DevRecord.line(host: host, call: call, outcome, digest))
    }

    private func digest(of outcome: ActorOutcome) -> CodedDigest? {
        let digest = try? CodedDigest(of: outcome, keepsParts: true) { $0 <= Self.maximumCost }
        let cost = digest?.cost ?? .max
        credit.withLock { $0.amount -= Double(min(cost, Self.maximumCost)) }
        // Only the final cost is the same on all hosts.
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
