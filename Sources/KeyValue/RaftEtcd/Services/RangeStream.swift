internal import Raft
internal import RaftTransport

/// Sends a range in parts, as fast as the client reads them. It holds one part at a time, and no view of the state.
///
/// All parts are of one revision, so the stream fails if that is compacted meanwhile. As in etcd 3.7, the JSON gateway
/// lacks it.
final class RangeStream: MessageStreamHandler {
    private struct State {
        var hasBegun = false
        /// What to read when the last message has left.
        var rest: EtcdRangeCursor?
    }
    private let state = Locked(State())
    private let stream: MessageStream
    private let backend: any EtcdBackend

    init(_ stream: MessageStream, _ backend: any EtcdBackend) {
        self.stream = stream
        self.backend = backend
    }

    func received(_ message: [UInt8]) {
        guard !state.withLock({ exchange(&$0.hasBegun, with: true) }) else { return }
        do throws(RPCStatus) {
            let request = try EtcdRangeRequest(decoding: message)
            try Self.check(request)
            send(from: EtcdRangeCursor(request))
        } catch {
            stream.end(error)
        }
    }

    func receivedAll() {
        if !state.withLock({ $0.hasBegun }) { stream.end(RPCStatus(.internal, "the call has no complete request")) }
    }

    func messageLeft() {
        if let rest = state.withLock({ $0.rest.take() }), !stream.isEnded { send(from: rest) }
    }

    func ended() { state.withLock { $0.rest = nil } }

    /// As in etcd, a stream neither sorts nor filters.
    private static func check(_ request: EtcdRangeRequest) throws(RPCStatus) {
        guard request.target == .key, request.order != .descending else {
            throw RPCStatus(.unimplemented, "RangeStream sends keys only in ascending order; use Range to sort")
        }
        guard request.minimumModRevision == 0, request.maximumModRevision == 0, request.minimumCreateRevision == 0,
            request.maximumCreateRevision == 0
        else { throw RPCStatus(.unimplemented, "RangeStream does not filter by revision; use Range") }
    }

    private func send(from cursor: EtcdRangeCursor) {
        backend.rangePart(from: cursor, for: stream.caller) { [self] result in
            switch result {
            case .failure(let error): stream.end(error)
            case .success(let part):
                state.withLock { $0.rest = part.rest }
                var writer = WireWriter()
                writer.put(element: 1, part.response)
                stream.send(writer.bytes)
                if part.rest == nil { stream.end() }
            }
        }
    }
}
