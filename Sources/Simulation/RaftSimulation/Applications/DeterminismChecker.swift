internal import DequeModule
internal import Raft
internal import RaftApplication

/// Compares each node's state and output after an entry with those of the first node that has applied it.
final class DeterminismChecker: ApplyObserver, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private struct Key: Hashable {
        let index: LogIndex
        /// Nodes with different programs are not compared.
        let scope: UInt32
    }
    private struct Record {
        let node: NodeID
        var state: UInt64?
        var output: CodedDigest?
        /// Returns the state's digest with its parts. Nil for old records.
        var details: (() -> CodedDigest?)?
    }

    /// In units of ``CodedDigest/cost``. Without a limit, a test's time would grow with the square of its commands.
    static let initialCredit = 100_000
    private static let creditPerEntry = 100
    private static let maximumDetailedCost = 1_000_000

    var comparesEveryEntry = false
    /// The members whose state differs on purpose, and is about to be replaced.
    var closedMembers: Set<NodeID> = []
    private(set) var failure: RaftError?
    private var records: [Key: Record] = [:]
    private var detailed: Deque<(key: Key, cost: Int)> = []
    private var detailedCost = 0
    private var credit = initialCredit
    /// For each node, the first command that it has applied since its state was last hashed.
    private var unchecked: [NodeID: LogIndex] = [:]
    private var lastApplied: [NodeID: LogIndex] = [:]
    private var lastCommand: LogIndex = 0
    /// Whether the last comparison has paid for a look at a state that no node had before.
    private var isRecordNew = false

    func hasSeenLastCommand(on node: NodeID) -> Bool { lastApplied[node].map { $0 >= lastCommand } ?? true }

    func began(_ machine: some StateMachine, at index: LogIndex, _ settings: Configuration) {
        unchecked[settings.id] = nil
        if closedMembers.remove(settings.id) != nil { records.removeAll() }
        let difference = compare(machine, nil, at: index, settings)
        guard let difference else { return checkSnapshot(of: machine, at: index) }
        failure = RaftError(
            .stateMachine,
            index == 0
                ? "the members differ before the first command: \(difference). Give every node the same initial state, or leave the property out of CodingKeys"
                : "node \(settings.id) has restored another state than there was after entry \(index): \(difference). Decoding must give back all that was encoded"
        )
    }

    func applied<Machine: StateMachine>(
        _ entry: CommandBatch<Machine.Command>, to machine: Machine, output: Machine.Output?, _ settings: Configuration
    ) {
        let index = entry.through.index
        if output != nil {
            lastCommand = max(lastCommand, index)
            unchecked[settings.id] = unchecked[settings.id] ?? index
        }
        let first = unchecked[settings.id] ?? index
        guard
            let difference = compare(
                machine, output.flatMap { Self.digest(of: Machine.machineHooks?.programOutput($0) ?? $0) }, at: index,
                settings)
        else {
            return checkSnapshot(of: machine, at: index)
        }
        var command = "no command"
        try? entry.forEachCommand { own, _ in command = "\(Machine.machineHooks?.shownCommand(own) ?? own)" }
        let gap =
            first == index
            ? "" : ". The cause may be any entry from \(first) on; set comparesEveryEntry to find the first"
        failure = RaftError(
            .stateMachine,
            "the members differ after entry \(index) (\(command.prefix(300))): \(difference)\(gap). `apply` must not use Date(), UUID(), random numbers or the order of a set or dictionary; use context.now, context.random and sorted()"
        )
    }

    /// A test may end before its first snapshot, or pass the state that cannot be saved between two.
    private func checkSnapshot(of machine: some StateMachine, at index: LogIndex) {
        guard exchange(&isRecordNew, with: false), failure == nil, CodedState.of(machine) != nil,
            let fault = machine.snapshotFault
        else { return }
        let state = index == 0 ? "the initial state" : "the state after entry \(index)"
        failure = RaftError(.snapshotFailed, "no snapshot can be made of \(state): \(fault)")
    }

    private static func digest(of output: any Sendable) -> CodedDigest? {
        if let output = output as? any Encodable { return try? CodedDigest(of: output, keepsParts: true) }
        guard let output = output as? any ReplicatedOutput else { return nil }
        var bytes: [UInt8] = []
        output.encode(into: &bytes)
        return try? CodedDigest(of: bytes, keepsParts: true)
    }

    /// Returns what differs, or nil.
    private func compare<Machine: StateMachine>(
        _ machine: Machine, _ output: CodedDigest?, at index: LogIndex, _ settings: Configuration
    ) -> String? {
        guard failure == nil else { return nil }
        lastApplied[settings.id] = index
        let (state, version) = (CodedState.of(machine), settings.applicationVersion)
        let key = Key(index: index, scope: state?.scope(applicationVersion: version) ?? version)
        let value: (any Encodable)? = state?.value ?? machine.stateDigest.map { ["stateDigest": $0] }
        guard let first = records[key] else {
            records[key] = Record(node: settings.id, output: output)
            if let value { record(value, isIndependentCopy: state?.isIndependentCopy ?? true, key) }
            if value == nil || records[key]?.state != nil { unchecked[settings.id] = nil }
            return nil
        }
        func text(_ root: String, _ found: (path: String, own: String, other: String)) -> String {
            let other = first.node == settings.id ? "before its restart" : "on node \(first.node)"
            return
                "\((root + found.path).drop { $0 == "." }) is \(found.own) on node \(settings.id), but \(found.other) \(other)"
        }
        if value == nil || first.state != nil { unchecked[settings.id] = nil }
        if let value, let expected = first.state, let own = try? CodedDigest(of: value), own.value != expected {
            let found = first.details?().flatMap {
                try? CodedDigest(of: value, keepsParts: true).firstDifference(from: $0)
            }
            return found.map { text(Machine.machineHooks != nil && state != nil ? "" : "state", $0) }
                ?? "node \(settings.id) has another state than node \(first.node) had"
        }
        return first.output.flatMap { output?.firstDifference(from: $0) }.map { text("output", $0) }
    }

    private func record(_ value: any Encodable, isIndependentCopy: Bool, _ key: Key) {
        credit += Self.creditPerEntry
        guard credit > 0 || comparesEveryEntry else { return }
        isRecordNew = true
        guard let digest = try? CodedDigest(of: value, keepsParts: !isIndependentCopy) else { return }
        if !comparesEveryEntry { credit -= digest.cost }
        records[key]?.state = digest.value
        records[key]?.details = { isIndependentCopy ? try? CodedDigest(of: value, keepsParts: true) : digest }
        detailed.append((key, digest.cost))
        detailedCost += digest.cost
        while detailedCost > Self.maximumDetailedCost, detailed.count > 8, let old = detailed.popFirst() {
            records[old.key]?.details = nil
            detailedCost -= old.cost
        }
    }
}
