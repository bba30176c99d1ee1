internal import Raft

/// One event, as memory, snapshots and answers hold it.
///
///     u64 number · u64 mark · u32 length and CBOR of the event
package struct EventRecord: Sendable {
    /// The position after it.
    package let position: EventPosition
    package let value: ArraySlice<UInt8>

    init(position: EventPosition, value: ArraySlice<UInt8>) {
        self.position = position
        self.value = value
    }

    init(from reader: inout ByteReader) throws(RaftError) {
        position = try EventPosition(from: &reader)
        value = try reader.take(count: Int(reader.take(UInt32.self)))
    }

    func put(into bytes: inout [UInt8]) {
        position.put(into: &bytes)
        bytes.put(UInt32(clamping: value.count))
        bytes += value
    }

    func event<Event: Decodable>(as _: Event.Type) throws(RaftError) -> Event {
        do { return try CodedValue.output(Event.self, from: value) } catch {
            throw RaftError(
                .corrupt,
                "the event before position \(position) cannot be read: \(CodedValue.reason(error)). Update the reader, or follow from that position"
            )
        }
    }
}
