internal import Raft

/// The spans of the traced messages in a batch, from their admission until the batch is applied.
struct DeliverySpans {
    private struct Open {
        let position: Int
        let span: any CallSpan
        /// Why the message goes back or is parked.
        let refusal: String?
    }

    private var open: [Open] = []

    /// - Parameter commands: one for each of the first messages of the batch. They become children of the new spans.
    init(of batch: EncodedBatch, as commands: inout [EncodedCommand], _ tracer: any NodeTracer, on node: NodeID) {
        for position in commands.indices {
            guard let cause = batch[position].trace,
                case .delivery(let delivery)? = try? DeliveryEntry(command: commands[position].bytes[...]),
                let message = try? AddressedMessage(decoding: delivery.message)
            else { continue }
            let kind = message.receiver.kind
            let name = message.purpose == .returned ? "\(kind) undelivered" : "\(kind)/\(message.name)"
            let span = tracer.beginSpan(name, under: cause, on: node)
            commands[position].trace = span?.context ?? cause
            if let span { open.append(Open(position: position, span: span, refusal: delivery.refusal)) }
        }
    }

    func end(with replies: [EncodedReply]) {
        for message in open {
            if case .failure(let error) = replies[message.position] {
                message.span.end(failure: error.message)
            } else {
                message.span.end(failure: message.refusal)
            }
        }
    }
}
