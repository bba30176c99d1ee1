internal import Raft
internal import RaftApplication

/// The application of an ``EventGuest``. Each command emits some events, and a timer emits one more.
struct Ticker: ReplicatedApplication, Codable {
    struct Command: ReplicatedCommand, Codable { var count: Int }
    /// Its number, from 1 on.
    typealias EmittedEvent = Int
    private enum CodingKeys: CodingKey { case count }

    /// Small, so that slow readers fall behind.
    static let maximumEventBytes = 2000
    /// So many events are always kept.
    static let keptCount = 50

    private var count = 0
    var report: @Sendable (EmittedEvent, EventPosition) -> Void = { _, _ in }

    static var execution: StateMachineExecution { .inline }
    func localProperties() -> LocalProperties<Self> { LocalProperties { [report] in $0.report = report } }

    mutating func apply(_ command: Command, in context: inout Context) {
        for _ in 0..<command.count { emit(in: &context) }
        if command.count == 0 { context.setLease(0, for: .milliseconds(300)) }
    }

    mutating func fire(_ timer: Int, in context: inout Context) { emit(in: &context) }

    private mutating func emit(in context: inout Context) {
        count += 1
        report(count, context.emit(count))
    }
}
