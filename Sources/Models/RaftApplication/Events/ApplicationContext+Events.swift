internal import Raft

extension ApplicationContext {
    /// Adds an event for the readers of `events(after:)`. All members must emit equal events in the same order, so sort a
    /// `Set` or a `Dictionary` before you emit in a loop.
    ///
    /// - Returns: the position after the event. Keep it in the state, and a query can say where to follow from its answer.
    @discardableResult
    public mutating func emit(_ event: Machine.EmittedEvent) -> EventPosition {
        misuse?.note("emits an event")
        var value: [UInt8] = []
        CodedValue.output(event, into: &value)
        // Seals and positions store these hashes, so they must never change.
        let number = events.end.number + 1
        let hash = StableHash.mix(number, value.withUnsafeBytes(ReplyHash.of) &+ ReplyPairs.hash(of: event))
        let seed = origins.seed ?? SecretKey(low: entry.term.rawValue, high: entry.index.rawValue)
        let position = EventPosition(number: number, mark: seed.number(for: .eventMark, events.end.mark, hash))
        events.append(EventRecord(position: position, value: value[...]), limit: Machine.maximumEventBytes)
        eventSealParts.append(SealPart(hash, in: entry.index))
        return position
    }
}
