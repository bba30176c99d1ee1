/// What the clients of a ``ServiceSimulation`` have ordered. It judges the accounts by what they have written down, and knows
/// nothing of routes, positions or acknowledgements.
struct BankLedger {
    struct Transfer {
        let sender: String
        let order: BankAccount.Order
        var isAcknowledged = false
        /// Whether a recovery of one of its two groups may have harmed it.
        var isExposed = false
        /// Whether the outside world has heard of it, and the key of that effect in the current generation.
        var isAnnounced = false
        var effect: String?
        /// The entries in which its payment was applied.
        var entries: Set<LogID> = []

        /// Whether a recovery may have lost the entry that sent it, and another entry has sent it again: a timer that fired
        /// again, or a client's earlier attempt that a cut-off leader had never committed.
        var mayBeSentAgain: Bool { isExposed && (order.kind == .delayed || entries.count > 1) }

        var groups: Set<Int> { [SimulatedBank.group(of: sender), SimulatedBank.group(of: order.receiver)] }
    }

    /// By their numbers.
    private(set) var transfers: [Transfer] = []
    private(set) var hasRecovered = false
    private var hasRestored = false
    /// The first transfer that was ordered after the last restore.
    private var firstAfterRestore = 0

    mutating func order(_ kind: BankAccount.Order.Kind, from sender: String, to receiver: String, amount: Int)
        -> BankAccount.Order
    {
        let order = BankAccount.Order(number: transfers.count, kind: kind, receiver: receiver, amount: amount)
        transfers.append(Transfer(sender: sender, order: order))
        return order
    }

    /// A partition can hold an answer of the old service back until after a restore. It is as late as those before it.
    mutating func acknowledge(_ number: Int) {
        if number >= firstAfterRestore { transfers[number].isAcknowledged = true }
    }

    mutating func notePayment(of number: Int, in entry: LogID) { transfers[number].entries.insert(entry) }

    /// Notes an attempt of an effect. Returns false if an earlier one had another key, so that it would count twice.
    mutating func announce(_ number: Int, as key: String) -> Bool {
        let earlier = exchange(&transfers[number].effect, with: key)
        transfers[number].isAnnounced = true
        return earlier == nil || earlier == key || transfers[number].isExposed
    }

    /// - Parameter earlier: the ledger when the backup began. What was acknowledged later may be missing.
    mutating func restore(_ earlier: BankLedger) {
        hasRestored = true
        firstAfterRestore = transfers.count
        for at in transfers.indices {
            transfers[at].effect = nil
            transfers[at].isAcknowledged = at < earlier.transfers.count && earlier.transfers[at].isAcknowledged
        }
    }

    mutating func recover(group: Int) {
        hasRecovered = true
        for at in transfers.indices where transfers[at].groups.contains(group) { transfers[at].isExposed = true }
    }

    /// Judges the accounts when no message is under way.
    ///
    /// Invariant M1: Each message and each reply is applied or returned exactly once, in order for each pair of actors.
    /// One is returned to its sender only if it cannot be applied. The total of all money is exact.
    ///
    /// Invariant M2: M1 also holds after a restore, which has all that was acknowledged before its backup began.
    ///
    /// Invariant M3: A recovery harms only earlier transfers of its group, and credits none twice unless a second entry
    /// has sent it. Lost and repeated messages are reported as a gap, and no gap is reported without a recovery.
    ///
    /// Invariant M5: No message or reply is applied before its group has the version that it needs.
    ///
    /// Invariant M6: A client's message is applied once, however often it is repeated in its session or with its key. A
    /// timer fires once. An effect runs at least once, always with the same key.
    ///
    /// - Parameter gaps: the groups that report a gap.
    func audit(_ accounts: [String: BankAccount], gaps: Set<Int>) throws(Violation) {
        let total = accounts.values.reduce(0) { $0 + $1.balance }
        let invariant = hasRecovered ? "M3" : hasRestored ? "M2" : "M1"
        guard hasRecovered || total == 0 else {
            throw Violation(invariant: invariant, text: "the total of all money is off by \(total)")
        }
        guard hasRecovered || gaps.isEmpty else {
            throw Violation(invariant: "M3", text: "the groups \(gaps.sorted()) report a gap without a recovery")
        }
        let ids = SimulatedBank.accounts.joined()
        for id in ids {
            let own = accounts[id] ?? BankAccount()
            if let number = own.premature.first {
                throw Violation(invariant: "M5", text: "\(id) has applied a message of transfer \(number) too early")
            }
            guard Set(own.sent).count == own.sent.count else {
                throw Violation(invariant: "M6", text: "\(id) has applied a client's message, or fired a timer, twice")
            }
            if let number = own.credited.first(where: {
                transfers[$0].order.kind == .announced && !transfers[$0].isAnnounced
            }) {
                throw Violation(invariant: "M6", text: "the effect of transfer \(number) has never run")
            }
            // A transfer that is sent again must be reported as a gap, which is checked below.
            let once = own.credited.filter { !transfers[$0].mayBeSentAgain }
            guard Set(once).count == once.count,
                own.credited.allSatisfy({ transfers[$0].order.receiver == id })
            else { throw Violation(invariant: invariant, text: "\(id) has got a transfer twice, or another's") }
            for other in ids {
                let pair = transfers.filter { $0.sender == id && $0.order.receiver == other }
                let safe = pair.filter { !$0.isExposed }
                let receiver = accounts[other] ?? BankAccount()
                let sent = Set(own.sent)
                if let lost = safe.first(where: { $0.isAcknowledged && !sent.contains($0.order.number) }) {
                    throw Violation(invariant: invariant, text: "acknowledged transfer \(lost.order.number) is gone")
                }
                if let fault = fault(in: safe, own, receiver) {
                    throw Violation(invariant: invariant, text: "from \(id) to \(other), \(fault)")
                }
                if let fault = fault(in: pair, own, receiver), pair[0].groups.isDisjoint(with: gaps) {
                    throw Violation(invariant: "M3", text: "no gap is reported, but from \(id) to \(other), \(fault)")
                }
            }
        }
    }

    /// Each transfer that was sent must be credited or returned, once and in order.
    private func fault(in pair: [Transfer], _ sender: BankAccount, _ receiver: BankAccount) -> String? {
        let numbers = Set(pair.map(\.order.number))
        let sent = sender.sent.filter(numbers.contains)
        let returned = sender.returned.filter(numbers.contains)
        func isBack(_ number: Int) -> Bool { transfers[number].order.kind == .unlisted }
        let due = sent.filter { !isBack($0) }
        let lists = [
            ("credited", receiver.credited.filter(numbers.contains), due), ("returned", returned, sent.filter(isBack)),
            (
                "answered", sender.answered.filter(numbers.contains),
                due.filter { transfers[$0].order.kind == .answered }
            ),
        ]
        for (verb, found, expected) in lists where found != expected {
            let same = zip(found, expected).prefix { $0 == $1 }.count
            return
                "the transfers \(found.dropFirst(same).prefix(5)) were \(verb) in place of \(expected.dropFirst(same).prefix(5))"
        }
        return nil
    }
}
