internal import Raft

/// An encoded delivery as it travels between hosts: the entry without its ``MessageHistory``, and that history.
package struct SplitDelivery {
    package private(set) var entry: [UInt8]
    /// Empty if the message has none.
    package private(set) var history: [UInt8] = []

    package init(entry: [UInt8], history: [UInt8]) {
        self.entry = entry
        self.history = history
    }

    package init(_ whole: [UInt8]) {
        entry = whole
        guard var message = Self.message(in: whole), whole[message.startIndex] & MessageHistory.flag != 0,
            (try? MessageHistory.take(from: &message)) != nil, !message.isEmpty
        else { return }
        history = Array(whole[message.endIndex...])
        entry.removeLast(history.count)
        entry[message.startIndex] &= ~MessageHistory.flag
    }

    package var whole: [UInt8] {
        guard !history.isEmpty, let message = Self.message(in: entry) else { return entry }
        var whole = entry + history
        whole[message.startIndex] |= MessageHistory.flag
        return whole
    }

    /// Nil if the entry is damaged. The leader that receives it reports that.
    private static func message(in entry: [UInt8]) -> ArraySlice<UInt8>? {
        guard case .delivery(let delivery)? = try? DeliveryEntry(command: entry[...]) else { return nil }
        return delivery.message.isEmpty ? nil : delivery.message
    }
}
