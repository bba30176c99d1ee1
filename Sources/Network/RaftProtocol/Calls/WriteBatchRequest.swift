internal import CProtobufC
internal import CRaftProtos
package import Raft
package import RaftTransport

/// Calls of one method of the key-value server, which a ``BatchResponse`` answers.
package struct WriteBatchRequest: Hashable, Sendable {
    package static let methods = [ClientMethods.put, ClientMethods.delete, ClientMethods.compareAndSwap]
    /// A larger write may have to wait for its turn at the server, and would delay the answers of the others.
    package static let maximumRequestBytes = 4 << 10
    /// The most that a batch adds to a request: its tag, its length and its session.
    package static let overheadBytes = 40

    package let method: Method
    /// Decoded ones share a buffer.
    package let requests: [ArraySlice<UInt8>]

    package init(_ method: Method, requests: [ArraySlice<UInt8>]) {
        self.method = method
        self.requests = requests
    }

    /// Adds the session to a request without one. The field has the same number in all ``methods``.
    package static func adding(_ session: SessionRequest?, to request: [UInt8]) -> [UInt8] {
        var writer = WireWriter(request)
        writer.put(10, session)
        return writer.bytes
    }

    package func encoded() -> [UInt8] {
        var writer = WireWriter(capacity: requests.reduce(2) { $0 + $1.count + 3 })
        writer.put(1, UInt64(method.id))
        for request in requests { writer.put(element: 2, request) }
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__write_batch_request__unpack
        ) { message throws(RPCStatus) in
            let id = message.pointee.method
            guard let method = Self.methods.first(where: { $0.id == id }) else {
                throw RPCStatus(.invalidArgument, "method \(id) has no batches; call it directly")
            }
            let fields = UnsafeBufferPointer(start: message.pointee.requests, count: message.pointee.n_requests)
            try Self.check(fields)
            var joined: [UInt8] = []
            joined.reserveCapacity(fields.reduce(0) { $0 + $1.len })
            for field in fields { joined += UnsafeBufferPointer(start: field.data, count: field.len) }
            var end = 0
            let requests = fields.map { field in
                end += field.len
                return joined[end - field.len..<end]
            }
            return WriteBatchRequest(method, requests: requests)
        }
    }

    private static func check(_ fields: UnsafeBufferPointer<ProtobufCBinaryData>) throws(RPCStatus) {
        let limit = ClientMethods.maximumBatchCount
        guard (1...limit).contains(fields.count) else {
            throw RPCStatus(.invalidArgument, "a batch has \(fields.count) calls; send 1 to \(limit)")
        }
        if let large = fields.first(where: { $0.len > maximumRequestBytes }) {
            throw RPCStatus(
                .invalidArgument,
                "a request in a batch has \(large.len) bytes, the limit is \(maximumRequestBytes); send it alone")
        }
    }
}
