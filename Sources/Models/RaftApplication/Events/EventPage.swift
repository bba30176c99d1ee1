package import Raft

/// Events that follow each other, as far as their reader may see them.
public struct EventPage<Event: Sendable>: Sendable {
    /// In the order in which they were emitted. Empty if only the position has moved, and perhaps in a reader's first page.
    public package(set) var events: [Event] = []
    /// For each event, the position after it.
    public package(set) var positions: [EventPosition] = []
    /// Where the next page begins. Save it once the events are handled.
    public package(set) var position: EventPosition
}

/// An ``EventPage`` whose events are not decoded.
///
///     u64 number and u64 mark of the position · an `EventRecord` for each event
package struct EncodedEventPage: Sendable {
    package let position: EventPosition
    /// The records.
    var bytes: ArraySlice<UInt8> = []

    package var isEmpty: Bool { bytes.isEmpty }

    package var encoded: [UInt8] {
        var all: [UInt8] = []
        position.put(into: &all)
        return all + bytes
    }

    package func records() throws(RaftError) -> [EventRecord] {
        var reader = ByteReader(bytes, of: "page of events")
        var records: [EventRecord] = []
        while !reader.rest.isEmpty { records.append(try EventRecord(from: &reader)) }
        return records
    }

    package func decoded<Event: Decodable>(as _: Event.Type) throws(RaftError) -> EventPage<Event> {
        try page { record throws(RaftError) in try record.event(as: Event.self) }
    }

    /// Ends before an event that cannot be read, unless that is the first one. So the reader gets all that precede it.
    func page<Event>(_ read: (EventRecord) throws(RaftError) -> Event) throws(RaftError) -> EventPage<Event> {
        var page = EventPage<Event>(position: position)
        for record in try records() {
            do { page.events.append(try read(record)) } catch {
                guard let last = page.positions.last else { throw error }
                page.position = last
                break
            }
            page.positions.append(record.position)
        }
        return page
    }
}

extension EncodedEventPage {
    package init(decoding bytes: [UInt8]) throws(RaftError) {
        var reader = ByteReader(bytes[...], of: "page of events")
        let position = try EventPosition(from: &reader)
        self.init(position: position, bytes: reader.rest)
    }
}

extension AsyncThrowingStream where Failure == any Error {
    /// Asks for each page only when its reader wants it, so a reader that stalls takes no memory.
    ///
    /// - Parameter next: returns nil once the task is cancelled. Its first call must not wait for an event.
    package static func following<Event>(
        after start: EventPosition?,
        next: @escaping @Sendable (EventPosition?, _ isFirst: Bool) async throws -> EventPage<Event>?
    ) -> Self where Element == EventPage<Event> {
        let last = Locked<EventPosition?>(nil)
        return Self {
            let known = last.withLock { $0 }
            while let page = try await next(known ?? start, known == nil) {
                guard page.position != known else { continue }
                last.withLock { $0 = page.position }
                return page
            }
            return nil
        }
    }
}
