internal import Raft
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

/// Changes messages between nodes and clients to simulate a ``Lie``.
enum Lying {
    /// Changes the messages of one stream.
    struct Stream {
        private var beginsInPast = false
        private var hasAsked = false
        private var count = 0
        private var held: [UInt8]?

        /// Returns a changed message on its way to the node.
        ///
        /// - Parameter compacted: The last compacted revision of the node's history.
        mutating func asked(_ message: [UInt8], _ lie: Lie?, compacted: UInt64) -> [UInt8] {
            guard lie != nil, !hasAsked, var request = try? WatchRequest(decoding: message) else { return message }
            hasAsked = true
            beginsInPast = request.position != nil
            guard lie == .servesCompacted, let position = request.position else { return message }
            request.position = max(position, ChangePosition(revision: compacted))
            return request.encoded()
        }

        /// Returns the messages to pass to the client instead of one from the node.
        mutating func messages(_ message: [UInt8], _ lie: Lie?) -> [[UInt8]] {
            guard let lie, var response = try? WatchResponse(decoding: message) else { return [message] }
            count += 1
            let hasChanges = !response.changes.isEmpty
            switch lie {
            case .skipsFirstChange:
                guard beginsInPast, hasChanges, let all = try? KeyChange.all(decoding: response.changes[...]) else {
                    return [message]
                }
                beginsInPast = false
                let previous = (try? PreviousEntry.all(decoding: response.previous[...])) ?? []
                (response.changes, response.previous) = ([], [])
                for change in all.dropFirst() { change.encode(into: &response.changes) }
                for entry in previous where entry.position != all[0].position { entry.encode(into: &response.previous) }
                return [response.encoded()]
            case .losesMessage: return count % 5 == 0 && hasChanges ? [] : [message]
            case .swapsMessages:
                if let first = held {
                    held = nil
                    return [message, first]
                }
                guard count % 4 == 0, hasChanges else { return [message] }
                held = message
                return []
            case .silencesWatch: return count > 3 ? [] : [message]
            case .neverBeginsWatch: return beginsInPast ? [message] : []
            case .losesProgress: return count > 1 && !hasChanges ? [] : [message]
            default: return [message]
            }
        }
    }

    /// Returns the answer to pass to the client for a call.
    ///
    /// - Parameter last: The last read of this connection, with its original answer.
    static func answer(
        _ answer: Result<[UInt8], RPCStatus>, to method: Method, _ request: [UInt8], _ lie: Lie?,
        last: inout (request: [UInt8], answer: [UInt8])?
    ) -> Result<[UInt8], RPCStatus> {
        switch lie {
        case .keepsLeasesByItself where method == ClientMethods.keepLease:
            guard case .failure = answer, let asked = try? LeaseRequest(decoding: request) else { return answer }
            return .success(LeaseResponse(lease: asked.lease, milliseconds: 1000).encoded())
        case .readsOldAnswer where method == ClientMethods.get:
            guard case .success(let bytes) = answer else { return answer }
            defer { last = (request, bytes) }
            if let last, last.request == request { return .success(last.answer) }
            return answer
        case .deniesWrites where method == ClientMethods.put:
            guard case .success(let bytes) = answer, bytes.hashed % 8 == 0 else { return answer }
            return .failure(RPCStatus(RaftError(.notLeader, "not the leader")))
        default: return answer
        }
    }
}

extension [UInt8] {
    /// A hash that is the same in every process.
    fileprivate var hashed: UInt64 { reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01B3 } }
}
