package import Raft

/// What the machines of one simulation share.
package protocol HostSurroundings: AnyObject, Sendable {
    var seed: UInt64 { get }
    var scheduler: Scheduler { get }
    var wires: HostWires { get }
    var random: RandomSource { get set }
    /// The settings of every replica.
    var template: Configuration { get }
    var say: @Sendable (String) -> Void { get }
    /// Ends the run after the current event.
    func fail(_ invariant: String, _ text: String)
}

extension HostSurroundings {
    package func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
    /// Returns nanoseconds.
    package func time(upTo milliseconds: UInt64) -> Int64 { Int64(random.next() % (milliseconds * 1_000_000)) }
}
