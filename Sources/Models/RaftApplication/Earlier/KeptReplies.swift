internal import Raft

/// The replies and returned messages that have arrived during a hold before cluster version 5. They wait for an operator.
///
/// From that version on, ``ParkedMessages`` takes such messages.
struct KeptReplies: Sendable {
    struct Message {
        let group: UInt8
        let bytes: [UInt8]

        func isFor(_ receiver: ActorAddress) -> Bool {
            (try? AddressedMessage(decoding: bytes[...]))?.receiver == receiver
        }
    }

    private(set) var messages: [Message] = []
    private(set) var size = MessageLoad()

    var count: Int { messages.count }
    var isEmpty: Bool { messages.isEmpty }

    mutating func append(_ message: Message) {
        messages.append(message)
        size.add(message.bytes)
    }

    /// At the limit, refuses further requests for a reply from the actors whose replies are being kept.
    func refusal(of message: AddressedMessage) -> String? {
        guard message.wantsReply, size.reaches(MessageStore.maximumBacklog),
            messages.suffix(100).contains(where: { $0.isFor(message.sender) })
        else { return nil }
        return "the sender's group keeps \(count) replies with \(size.bytes) bytes after a trap"
    }
}
