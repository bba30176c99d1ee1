/// Waiters by the topic that they wait for. Pure.
struct WaiterTable<Waiter> {
    /// Those that any entry may concern.
    private var general: [Waiter] = []
    /// No list is empty.
    private var byTopic: [Topic: [Waiter]] = [:]
    private(set) var count = 0

    var hasTopics: Bool { !byTopic.isEmpty }

    mutating func add(_ waiter: Waiter, for topic: Topic?) {
        count += 1
        if let topic { byTopic[topic, default: []].append(waiter) } else { general.append(waiter) }
    }

    /// Removes and returns the waiters that changes of these topics concern; all for nil.
    mutating func take(concernedBy topics: [Topic]?) -> [Waiter] {
        var taken = exchange(&general, with: [])
        // In a fixed order, so that a simulation can be repeated.
        for topic in topics ?? byTopic.keys.sorted(by: { $0.hash < $1.hash }) {
            taken += byTopic.removeValue(forKey: topic) ?? []
        }
        count -= taken.count
        return taken
    }

    /// Removes the other waiters, and frees their memory.
    mutating func keep(where isKept: (Waiter) -> Bool) {
        var kept = WaiterTable()
        for waiter in general where isKept(waiter) { kept.add(waiter, for: nil) }
        for (topic, waiters) in byTopic {
            for waiter in waiters where isKept(waiter) { kept.add(waiter, for: topic) }
        }
        self = kept
    }
}

extension WaiterTable: Sendable where Waiter: Sendable {}
