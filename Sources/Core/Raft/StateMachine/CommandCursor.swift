/// Steps through the encoded commands of a run, and records which one is at work, for the case that it traps or throws.
///
/// Generic code that is not specialized looks up its types in each call of a closure, but only once around a loop.
@usableFromInline
package struct CommandCursor: ~Copyable {
    /// One command of the run.
    @usableFromInline
    package struct Item {
        @usableFromInline package let id: LogID
        @usableFromInline package let bytes: ArraySlice<UInt8>
    }

    private let entries: [EntryBatch]
    private let applying: [LogIndex]
    private let failure: FailedCommand?
    private let isMarked: Bool
    private var batchNumber = 0
    /// Of the next entry in its batch.
    private var position = 0
    private var nextApplying = 0
    private var current = LogID.zero
    private var isDecoded = false
    private let outerRules: CodingMode
    /// The entry within the run after which the ``CodingMode`` change.
    private let raise: LogIndex?

    /// Call ``end()`` after the last command has been applied, and after an error.
    @usableFromInline
    package init<Command>(_ batch: CommandBatch<Command>) {
        entries = batch.entries
        applying = batch.applying
        failure = batch.failure
        isMarked = batch.failure?.beginRun() ?? false
        let rules = batch.knownVersion.map(CodingMode.init(storedAt:)) ?? .stored
        outerRules = rules.enter()
        raise = rules == .earlier ? batch.versionChanges.first { $0.cluster >= .exactCoding }?.index : nil
    }

    @usableFromInline
    package mutating func next() -> Item? {
        while batchNumber < entries.count {
            guard position < entries[batchNumber].count else {
                batchNumber += 1
                position = 0
                continue
            }
            let command = entries[batchNumber].command(at: position, applying, &nextApplying)
            position += 1
            guard let command else { continue }
            current = command.id
            isDecoded = false
            if let raise, current.index > raise { CodingMode.ofThread = .stored }
            if isMarked { failure?.mark(current) }
            return Item(id: current, bytes: entries[batchNumber].storage[command.payload])
        }
        return nil
    }

    /// Says that a later error is not one of decoding the current command.
    @usableFromInline
    package mutating func noteDecoded() { isDecoded = true }

    /// Says that the current command has thrown an error.
    @usableFromInline
    package func noteError() { failure?.note(current, isDecoded: isDecoded) }

    @usableFromInline
    package func end() {
        CodingMode.ofThread = outerRules
        if isMarked { failure?.endRun() }
    }
}
