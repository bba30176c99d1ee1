internal import Raft

// The responses in Protos/etcd.proto, except those of watches. A nested response has a header with only its revision.

extension WireWriter {
    mutating func put(_ header: EtcdHeader) {
        put(message: 1) { writer in
            writer.put(1, header.clusterID)
            writer.put(2, header.memberID)
            writer.put(3, header.revision)
            writer.put(4, header.term)
        }
    }

    private mutating func put(revision: Int64) { put(message: 1) { $0.put(3, revision) } }

    mutating func put(_ field: UInt32, _ entry: EtcdKeyValue) {
        put(message: field) { writer in
            writer.put(1, entry.key)
            writer.put(2, entry.createRevision)
            writer.put(3, entry.modRevision)
            writer.put(4, entry.version)
            writer.put(5, entry.value)
            writer.put(6, entry.lease)
        }
    }

    // The fields after the header.

    fileprivate mutating func put(_ response: EtcdRangeResponse) {
        for entry in response.entries { put(2, entry) }
        put(3, response.hasMore)
        put(4, response.count)
    }

    fileprivate mutating func put(_ response: EtcdPutResponse) {
        if let previous = response.previous { put(2, previous) }
    }

    fileprivate mutating func put(_ response: EtcdDeleteResponse) {
        put(2, response.count)
        for entry in response.previous { put(3, entry) }
    }

    fileprivate mutating func put(_ response: EtcdTransactionResponse) {
        put(2, response.succeeded)
        for result in response.results {
            put(message: 3) { writer in
                switch result {
                case .range(let inner):
                    writer.put(message: 1) {
                        $0.put(revision: inner.revision)
                        $0.put(inner)
                    }
                case .put(let inner):
                    writer.put(message: 2) {
                        $0.put(revision: inner.revision)
                        $0.put(inner)
                    }
                case .delete(let inner):
                    writer.put(message: 3) {
                        $0.put(revision: inner.revision)
                        $0.put(inner)
                    }
                case .transaction(let inner):
                    writer.put(message: 4) {
                        $0.put(revision: inner.revision)
                        $0.put(inner)
                    }
                }
            }
        }
    }
}

extension EtcdHeader {
    /// Returns a response that consists of the header and some other fields.
    func response(_ write: (inout WireWriter) -> Void = { _ in }) -> [UInt8] {
        var writer = WireWriter(capacity: 64)
        writer.put(self)
        write(&writer)
        return writer.bytes
    }

    /// The same header for an answer that reflects a certain revision.
    func at(_ revision: Int64) -> EtcdHeader {
        var header = self
        header.revision = revision
        return header
    }

    package func response(_ response: EtcdRangeResponse) -> [UInt8] {
        var writer = WireWriter()
        // A range can be large, so it should not grow step by step.
        writer.reserve(response.entries.reduce(64) { $0 + $1.key.count + $1.value.count + 48 })
        writer.put(at(response.revision))
        writer.put(response)
        return writer.bytes
    }

    func response(_ response: EtcdPutResponse) -> [UInt8] { at(response.revision).response { $0.put(response) } }
    func response(_ response: EtcdDeleteResponse) -> [UInt8] { at(response.revision).response { $0.put(response) } }
    func response(_ response: EtcdTransactionResponse) -> [UInt8] {
        at(response.revision).response { $0.put(response) }
    }
}
