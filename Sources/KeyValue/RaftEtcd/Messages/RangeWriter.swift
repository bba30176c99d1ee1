internal import Raft

/// Encodes the response to a read key by key, so that the keys need not be collected first.
package struct RangeWriter {
    private var writer = WireWriter()

    package init(_ header: EtcdHeader, at revision: Int64, expectedBytes: Int = 256) {
        writer.reserve(expectedBytes)
        writer.put(header.at(revision))
    }

    /// Begins a part of a stream, which has no header unless it turns out to be the last.
    package init() {}

    /// The response so far.
    package var bytes: [UInt8] { writer.bytes }

    package mutating func append(_ header: EtcdHeader, at revision: Int64) { writer.put(header.at(revision)) }

    package mutating func append(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, createRevision: Int64, modRevision: Int64,
        version: Int64, lease: Int64
    ) {
        writer.put(message: 2) { writer in
            writer.put(element: 1, key)
            writer.put(2, createRevision)
            writer.put(3, modRevision)
            writer.put(4, version)
            if !value.isEmpty { writer.put(element: 5, value) }
            writer.put(6, lease)
        }
    }

    /// Returns the response. The parameters are those of ``EtcdRangeResponse``.
    package mutating func finish(hasMore: Bool, count: Int64) -> [UInt8] {
        writer.put(3, hasMore)
        writer.put(4, count)
        return writer.bytes
    }
}
