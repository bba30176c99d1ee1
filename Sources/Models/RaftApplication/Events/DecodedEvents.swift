internal import Raft

/// Decodes each recent event once for all its readers. Safe to use from any thread.
final class DecodedEvents: Sendable {
    typealias Event = any Codable & Sendable

    private struct State {
        var entries: [EventPosition: (event: Event, json: String?)] = [:]
        var byteCount = 0
    }

    /// Of the encoded events, and of what each entry adds.
    private static let maximumBytes = 2 << 20
    private static let entryBytes = 128

    private let decode: @Sendable (EventRecord) throws(RaftError) -> Event
    private let state = Locked(State())

    init<Known: Codable & Sendable>(of _: Known.Type) {
        decode = { record throws(RaftError) in try record.event(as: Known.self) }
    }

    // The program's code runs outside the lock.

    func event(in record: EventRecord) throws(RaftError) -> Event {
        if let known = state.withLock({ $0.entries[record.position] }) { return known.event }
        let event = try decode(record)
        state.withLock { state in
            if state.byteCount > Self.maximumBytes { state = State() }
            state.entries[record.position] = (event, nil)
            state.byteCount += record.value.count + Self.entryBytes
        }
        return event
    }

    func json(of record: EventRecord) throws(RaftError) -> String {
        if let known = state.withLock({ $0.entries[record.position]?.json }) { return known }
        let json = try CodedValue.json(event(in: record), style: .readable)
        state.withLock { state in
            state.entries[record.position]?.json = json
            state.byteCount += json.utf8.count
        }
        return json
    }
}
