internal import CEtcdProtos
internal import CProtobufC
internal import Raft
internal import RaftTransport

// The messages of a Watch stream in Protos/etcd.proto.

/// What a client asks of its stream of watches.
enum WatchCommand: Hashable {
    case create(WatchCreation)
    case cancel(Int64)
    /// Tell up to which revision all events of all watches were sent.
    case progress
    /// A request of a later version, which is ignored.
    case unknown
}

struct WatchCreation: Hashable {
    var request: EtcdWatchRequest
    /// The wanted number of the watch; 0 to let the server choose one.
    var id: Int64 = 0
    /// Whether the client also wants to know the progress when there are no events.
    var wantsProgress = false
    /// Whether a large response may be split.
    var acceptsFragments = false
}

extension WatchCommand {
    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 1 << 20, unpack: etcd__watch_request__unpack) { message in
            switch message.pointee.request_union_case {
            case ETCD__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST:
                .create(WatchCreation(message.pointee.create_request.pointee))
            case ETCD__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST:
                .cancel(message.pointee.cancel_request.pointee.watch_id)
            case ETCD__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST: .progress
            default: .unknown
            }
        }
    }
}

extension WatchCreation {
    init(_ message: Etcd__WatchCreateRequest) {
        let key = ProtobufCodec.bytes(message.key)
        // Without a key, a watch begins at the lowest possible one.
        request = EtcdWatchRequest(
            EtcdKeys(key: key.isEmpty ? [0] : key, end: ProtobufCodec.bytes(message.range_end)),
            startRevision: message.start_revision, wantsPrevious: message.prev_kv != 0)
        id = message.watch_id
        wantsProgress = message.progress_notify != 0
        acceptsFragments = message.fragment != 0
        for position in 0..<message.n_filters {
            switch message.filters[position] {
            case ETCD__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT: request.skipsPuts = true
            case ETCD__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE: request.skipsDeletions = true
            default: break
            }
        }
    }

    /// Whether no key can be in the range.
    var isEmpty: Bool {
        if case .range(let first, let end) = request.keys { !first.lexicographicallyPrecedes(end) } else { false }
    }
}

/// One response of a stream of watches.
package struct WatchResponse: Hashable {
    /// The number of no watch: for watches that could not be created, and for the progress of all.
    package static let noWatch: Int64 = -1

    var id: Int64
    var isCreated = false
    var isCancelled = false
    /// The first revision from which a watch can start; 0 if that is not the reason for the end.
    var compactRevision: Int64 = 0
    var cancelReason = ""
    /// Whether the rest of this response follows in another one.
    var isFragment = false
    var events: [EtcdEvent] = []

    func encoded(_ header: EtcdHeader) -> [UInt8] {
        header.response { writer in
            writer.put(2, id)
            writer.put(3, isCreated)
            writer.put(4, isCancelled)
            writer.put(5, compactRevision)
            writer.put(6, cancelReason)
            writer.put(7, isFragment)
            for event in events {
                writer.put(message: 11) {
                    $0.put(1, event.isDeletion)
                    $0.put(2, event.entry)
                    if let previous = event.previous { $0.put(3, previous) }
                }
            }
        }
    }
}
