/// The outside world that gets the effects of a ``Payroll``, and ignores a key that it has seen.
///
/// Invariant E8: A key of an effect never has two values, and no effect runs under two keys. This holds if replicas request
/// a call's effects in other orders or with other values, and if a release adds an effect without a version.
final class PayrollPartner {
    private struct Purpose: Hashable {
        let call: Int
        let person: Int?
    }

    private unowned let world: ServiceWorld
    /// The number of payments of each call.
    private var personCounts: [Int] = []
    private var values: [String: Payroll.Effect] = [:]
    private var keys: [Purpose: String] = [:]

    init(_ world: ServiceWorld) { self.world = world }

    func newCall(with slip: Payroll.Slip) -> Payroll.PayAll {
        personCounts.append(world.pick([1, 2, 6]))
        return Payroll.PayAll(
            call: personCounts.count - 1, personCount: personCounts[personCounts.count - 1], slip: slip)
    }

    /// It acts at once and answers late, so that leaders change while effects are under way.
    func perform(_ effect: Payroll.Effect, key: String, on tasks: SimulatedTasks) async throws {
        guard tasks.lifetime.isAlive else { throw CancellationError() }
        if let other = values.updateValue(effect, forKey: key), other != effect {
            world.fail("E8", "the key \(key) has the values \(other) and \(effect)")
        }
        if let other = keys.updateValue(key, forKey: Purpose(call: effect.call, person: effect.person)), other != key {
            world.fail("E8", "\(effect) has run under the keys \(other) and \(key)")
        }
        try await tasks.pause(.nanoseconds(world.time(upTo: 1500)))
    }

    /// Call it when no effect is left.
    func checkThatAllArePaid() throws {
        for (call, count) in personCounts.enumerated() {
            guard let person = (0..<count).first(where: { keys[Purpose(call: call, person: $0)] == nil }) else {
                continue
            }
            throw Violation(invariant: "E8", text: "call \(call) has never paid person \(person)")
        }
    }
}
