// Both ends of the method `Deliver`.

extension DeliverRequest {
    /// The senders repeat their batches afterwards.
    package static let timeout = Duration.seconds(5)

    package init(_ batches: [EncodedBatch], forwards: Bool) {
        self.init(batches: batches.map(MessageBatch.init(splitting:)), forwards: forwards)
    }

    /// Decodes the answer to this request.
    package func results(in answer: [UInt8]) throws(RPCStatus) -> [BatchResult] {
        let results = try BatchResponse(decoding: answer).results
        guard results.count == batches.count else {
            throw RPCStatus(.internal, "the answer has \(results.count) results for \(batches.count) batches")
        }
        return results.map { $0.mapError { RaftError(.unavailable, $0.message) } }
    }

    /// - Parameter loop: runs the program's decoders.
    static func serve(_ call: ServerCall, _ request: [UInt8], to receiver: any BatchReceiver, on loop: any Loop) {
        loop.post(
            Block {
                call.answering { () throws(RPCStatus) in
                    let request = try DeliverRequest(decoding: request)
                    receiver.receive(batches: request.batches.map(\.whole), forwards: request.forwards, on: loop) {
                        call.answer($0) { BatchResponse(results: $0.map { $0.mapError { RPCStatus($0) } }).encoded() }
                    }
                }
            })
    }
}

extension MessageBatch {
    init(splitting batch: EncodedBatch) {
        let parts = batch.map { SplitDelivery($0.entry) }
        let hasHistories = parts.contains { !$0.history.isEmpty }
        self.init(entries: parts.map(\.entry), histories: hasHistories ? parts.map(\.history) : [])
        if batch.contains(where: { $0.trace != nil }) { traces = batch.map { $0.trace?.text ?? "" } }
    }

    var whole: EncodedBatch {
        entries.indices.map { position in
            let history = histories.count == entries.count ? histories[position] : []
            return EncodedDelivery(
                entry: SplitDelivery(entry: entries[position], history: history).whole,
                trace: traces.count == entries.count ? TraceContext(text: traces[position]) : nil)
        }
    }
}
