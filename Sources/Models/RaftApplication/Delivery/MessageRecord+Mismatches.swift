internal import Raft

extension MessageRecord {
    /// Messages of which a replica has sent another number than the log has. The receiver gets the logged ones, so the
    /// sender's state may not fit what has arrived.
    struct Mismatch: Hashable, Sendable {
        let entry: LogIndex
        let sender, receiver: ActorAddress
        let name: String

        var text: String { "\(sender) and the log disagree on message \(name) to \(receiver) in entry \(entry)" }
    }

    private static let maximumMismatchCount = 16

    /// Compares senders, receivers, names and counts. Equal values may have different bytes, so those prove nothing.
    func mismatches(with computed: [Message]) -> [Mismatch] {
        guard !messages.elementsEqual(computed, by: { $0.bytes == $1.bytes }) else { return [] }
        let logged = messages.compactMap(Mismatch.init)
        let own = computed.compactMap(Mismatch.init)
        var surplus: [Mismatch: Int] = [:]
        for key in logged { surplus[key, default: 0] += 1 }
        for key in own { surplus[key, default: 0] -= 1 }
        var senders: Set<ActorAddress> = []
        let found = (logged + own).filter { surplus[$0] != 0 && senders.insert($0.sender).inserted }
        return Array(found.prefix(Self.maximumMismatchCount))
    }
}

extension MessageRecord.Mismatch {
    fileprivate init?(_ recorded: MessageRecord.Message) {
        guard var message = try? AddressedMessage(decoding: recorded.bytes[...]) else { return nil }
        // The leader logs an oversized message as a returned one.
        if message.purpose == .returned { (message.sender, message.receiver) = (message.receiver, message.sender) }
        self.init(entry: recorded.entry.index, sender: message.sender, receiver: message.receiver, name: message.name)
    }
}
