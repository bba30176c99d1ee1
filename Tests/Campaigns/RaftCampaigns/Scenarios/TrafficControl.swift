internal import Raft

/// Passes, drops or holds messages by kind and direction, and counts all of them.
final class TrafficControl: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    enum Action { case drop, hold }

    /// Selects the messages that a rule applies to.
    struct Filter {
        var kinds: Set<Traffic.Kind>
        var pairs: Set<SimulatedNetwork.Pair>
        func matches(_ traffic: Traffic) -> Bool {
            kinds.contains(traffic.kind) && pairs.contains(.init(from: traffic.from, to: traffic.to))
        }
    }

    private struct Rule {
        var action: Action
        var filter: Filter
        /// The number of messages that the rule still applies to, or nil for no limit.
        var remaining: Int?
    }
    private var rules: [Rule] = []
    private var held: [() -> Void] = []
    private(set) var sent: [Traffic] = []

    init(_ network: SimulatedNetwork) { network.gate = { [unowned self] in admit($0, $1) } }

    var heldCount: Int { held.count }

    private func admit(_ traffic: Traffic, _ pass: @escaping () -> Void) -> Bool {
        sent.append(traffic)
        guard let at = rules.firstIndex(where: { $0.filter.matches(traffic) }) else { return true }
        if rules[at].action == .hold { held.append(pass) }
        if let remaining = rules[at].remaining {
            if remaining > 1 { rules[at].remaining = remaining - 1 } else { rules.remove(at: at) }
        }
        return false
    }

    func add(_ action: Action, _ filter: Filter, count: Int? = nil) {
        rules.append(Rule(action: action, filter: filter, remaining: count))
    }

    /// Removes these messages from all rules.
    func letPass(_ filter: Filter) {
        for at in rules.indices where !rules[at].filter.kinds.isDisjoint(with: filter.kinds) {
            rules[at].filter.pairs.subtract(filter.pairs)
        }
        rules.removeAll { $0.filter.pairs.isEmpty }
    }

    func letAllPass() { rules = [] }

    enum Order { case asSent, reversed, twice }

    /// Delivers the held messages.
    func release(_ order: Order) {
        let bodies = held
        held = []
        switch order {
        case .asSent: for body in bodies { body() }
        case .reversed: for body in bodies.reversed() { body() }
        case .twice: for body in bodies + bodies { body() }
        }
    }

    /// The number of matching messages that were sent since `mark`, an earlier value of ``sent``'s count.
    func count(_ filter: Filter, since mark: Int) -> Int { sent[mark...].count(where: filter.matches) }
}
