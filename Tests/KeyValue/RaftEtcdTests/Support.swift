import CEtcdProtos
import CProtobufC
import Raft
import RaftTransport

@testable import RaftEtcd

/// A response of a stream of watches, as a client reads it.
struct SeenWatchResponse: Equatable {
    var id: Int64
    var revision: Int64
    var isCreated = false
    var isCancelled = false
    var compactRevision: Int64 = 0
    var reason = ""
    var isFragment = false
    var keys: [[UInt8]] = []
}

extension SeenWatchResponse {
    init(decoding bytes: [UInt8]) throws {
        self = try ProtobufCodec.decode(bytes, budget: 16 << 20, unpack: etcd__watch_response__unpack) { message in
            let response = message.pointee
            return SeenWatchResponse(
                id: response.watch_id, revision: response.header.pointee.revision, isCreated: response.created != 0,
                isCancelled: response.canceled != 0, compactRevision: response.compact_revision,
                reason: ProtobufCodec.string(response.cancel_reason), isFragment: response.fragment != 0,
                keys: (0..<response.n_events).compactMap { position in
                    response.events[position].map { ProtobufCodec.bytes($0.pointee.kv.pointee.key) }
                })
        }
    }
}

/// What a handler has sent on its stream.
final class Sent: Sendable {
    private let state = Locked<(messages: [[UInt8]], end: RPCStatus??)>(([], nil))
    var messages: [[UInt8]] { state.withLock { $0.messages } }
    /// Nil if the stream is open; `.some(nil)` if it ended with success.
    var end: RPCStatus?? { state.withLock { $0.end } }

    func stream(_ role: Role = .client, memory: MemoryShare? = nil) throws -> MessageStream {
        let principal = try Principal(cluster: "c", role: role, name: "a")
        return MessageStream(EtcdCaller(principal, timeout: nil, answerMemory: memory), slot: nil) { [self] output in
            state.withLock { state in
                switch output {
                case .message(let message): state.messages.append(message)
                case .end(let status): state.end = .some(status)
                }
            }
        }
    }
}
