internal import Raft

/// A place in the events of an application, which a reader saves to continue from there. It is valid at every member.
///
/// It is coded as its ``description``, a text of at most 37 letters, digits and hyphens.
public struct EventPosition: Hashable, Sendable, Codable, LosslessStringConvertible {
    /// The number of events before it.
    package let number: UInt64
    /// A hash of all those events, under the secret seeds of their entries. So another history has another one, even after
    /// two restores of one backup, and it reveals nothing about events that its reader may not see.
    let mark: UInt64

    /// The position before the first event that was ever emitted.
    public static let start = EventPosition(number: 0, mark: 0)

    init(number: UInt64, mark: UInt64) {
        self.number = number
        self.mark = mark
    }

    /// Nil unless the text is the ``description`` of a position.
    public init?(_ text: String) {
        let parts = text.prefix(64).split(separator: "-")
        guard parts.count == 2, let number = UInt64(parts[0]), let mark = UInt64(parts[1], radix: 16) else {
            return nil
        }
        self.init(number: number, mark: mark)
        // A text that was cut short must not pass for another history.
        guard description == text else { return nil }
    }

    public var description: String { "\(number)-\(hexadecimal(mark, digits: 16))" }

    /// Reads the text.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let position = EventPosition(try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "expected the position of an event")
        }
        self = position
    }

    /// Writes the text.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

extension EventPosition {
    init(from reader: inout ByteReader) throws(RaftError) {
        self.init(number: try reader.take(UInt64.self), mark: try reader.take(UInt64.self))
    }

    func put(into bytes: inout [UInt8]) {
        bytes.put(number)
        bytes.put(mark)
    }
}
