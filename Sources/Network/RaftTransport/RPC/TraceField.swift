package import Raft

/// The span of a call at the end of its request: the field `trace` of Protos/client.proto. It has the same number, 15, and
/// the same encoding as the entries at the end of a message between peers.
package enum TraceField {
    package static func adding(_ span: TraceContext, to request: [UInt8]) -> [UInt8] {
        let text = span.text
        var request = request
        EntriesField.begin(byteCount: text.utf8.count, in: &request)
        request.append(contentsOf: text.utf8)
        return request
    }

    /// Splits a request that ends with the field. Returns nil for any other.
    package static func split(_ request: [UInt8]) -> (request: [UInt8], span: TraceContext)? {
        // Nearly every other request already differs here, so that its fields need not be examined.
        guard request.count > TraceContext.length, request[request.count - 3] == UInt8(ascii: "-") else { return nil }
        return request.withUnsafeBufferPointer { request in
            guard let parts = try? EntriesField.split(request),
                let text = String(validating: parts.entries, as: UTF8.self), let span = TraceContext(text: text)
            else { return nil }
            return (Array(parts.body), span)
        }
    }
}
