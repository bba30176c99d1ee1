internal import CKeyValueProtos
internal import CProtobufC
package import Raft
package import RaftKeyValueModel
package import RaftTransport

// The messages for watches and the history in Protos/client.proto.

package struct WatchRequest: Hashable, Sendable {
    package var range: KeyRange
    /// The position after which the watch begins; nil for only the changes after everything that was acknowledged
    /// before the node received the request.
    package var position: ChangePosition?
    package var options: WatchOptions
    package init(_ range: KeyRange, after position: ChangePosition?, _ options: WatchOptions = WatchOptions()) {
        self.range = range
        self.position = position
        self.options = options
    }

    /// The method for this request.
    package var method: Method {
        options == WatchOptions() ? ClientMethods.watch : ClientMethods.watchWithOptions
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__WatchRequest()
        raft__client__v1__watch_request__init(&message)
        message.has_up_to = range.upTo == nil ? 0 : 1
        message.has_position = position == nil ? 0 : 1
        message.after_revision = position?.revision ?? 0
        message.after_ordinal = position?.ordinal ?? 0
        message.with_previous = options.includesPrevious ? 1 : 0
        message.without_puts = options.includesPuts ? 0 : 1
        message.without_deletes = options.includesDeletes ? 0 : 1
        return withFields(range.from, range.upTo ?? []) { from, upTo in
            message.from = from
            message.up_to = upTo
            return ProtobufCodec.encode(message)
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, unpack: raft__client__v1__watch_request__unpack) { pointer in
            let message = pointer.pointee
            return WatchRequest(
                KeyRange(
                    from: ProtobufCodec.bytes(message.from),
                    upTo: message.has_up_to == 0 ? nil : ProtobufCodec.bytes(message.up_to)),
                after: message.has_position == 0
                    ? nil : ChangePosition(revision: message.after_revision, ordinal: message.after_ordinal),
                WatchOptions(
                    includesPrevious: message.with_previous != 0, includesPuts: message.without_puts == 0,
                    includesDeletes: message.without_deletes == 0))
        }
    }
}

package struct WatchProgress: Hashable, Sendable {
    /// The total size of the messages that the client has consumed since the stream began.
    package var takenBytes: UInt64
    /// Whether the node shall report its position as soon as it has sent everything that it has applied by now.
    package var wantsPosition: Bool
    package init(takenBytes: UInt64, wantsPosition: Bool = false) {
        self.takenBytes = takenBytes
        self.wantsPosition = wantsPosition
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__WatchProgress()
        raft__client__v1__watch_progress__init(&message)
        message.taken_bytes = takenBytes
        message.wants_position = wantsPosition ? 1 : 0
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__watch_progress__unpack) {
            WatchProgress(takenBytes: $0.pointee.taken_bytes, wantsPosition: $0.pointee.wants_position != 0)
        }
    }
}

package struct WatchResponse: Hashable, Sendable {
    /// The changes, as encoded by ``KeyChange``.
    package var changes: [UInt8]
    /// The position up to which all changes have been sent.
    package var position: ChangePosition
    /// The states that the changes have replaced, as encoded by ``PreviousEntry``; empty unless they were requested.
    package var previous: [UInt8]
    package init(changes: [UInt8], previous: [UInt8] = [], position: ChangePosition) {
        self.changes = changes
        self.previous = previous
        self.position = position
    }

    /// Returns the changes with the states that they have replaced.
    package func decodedChanges() throws(RaftError) -> [KeyChange] {
        var all = try KeyChange.all(decoding: changes[...])
        // Both are in the order of their positions.
        var rest = try PreviousEntry.all(decoding: previous[...])[...]
        for place in all.indices where rest.first?.position == all[place].position {
            all[place].previous = rest.removeFirst().entry
        }
        guard rest.isEmpty else { throw RaftError(.corrupt, "a previous state without its change") }
        return all
    }

    package func encoded() -> [UInt8] {
        var writer = WireWriter(capacity: changes.count + previous.count + 32)
        writer.put(1, changes)
        writer.put(2, position.revision)
        writer.put(3, UInt64(position.ordinal))
        writer.put(4, previous)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__watch_response__unpack
        ) {
            WatchResponse(
                changes: ProtobufCodec.bytes($0.pointee.changes), previous: ProtobufCodec.bytes($0.pointee.previous),
                position: ChangePosition(revision: $0.pointee.revision, ordinal: $0.pointee.ordinal))
        }
    }
}

package struct CompactRequest: Hashable, Sendable {
    package var revision: UInt64
    /// The session and sequence number of the command; nil for a command without a session.
    package var session: SessionRequest?
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(revision: UInt64, session: SessionRequest? = nil, forwards: Bool = false) {
        self.revision = revision
        self.session = session
        self.forwards = forwards
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__CompactRequest()
        raft__client__v1__compact_request__init(&message)
        message.revision = revision
        message.forward = forwards ? 1 : 0
        return withSession(session) { session in
            message.session = session
            return ProtobufCodec.encode(message)
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__compact_request__unpack) {
            CompactRequest(
                revision: $0.pointee.revision, session: SessionRequest($0.pointee.session),
                forwards: $0.pointee.forward != 0)
        }
    }
}

package struct CompactResponse: Hashable, Sendable {
    /// The last revision whose history is deleted.
    package var revision: UInt64
    package init(revision: UInt64) { self.revision = revision }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__CompactResponse()
        raft__client__v1__compact_response__init(&message)
        message.revision = revision
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__compact_response__unpack) {
            CompactResponse(revision: $0.pointee.revision)
        }
    }
}
