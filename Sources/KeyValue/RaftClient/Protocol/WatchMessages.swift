package import CKeyValueProtos
internal import CProtobufC
package import Raft
package import RaftKeyValueModel
package import RaftProtocol
package import RaftTransport

// The messages for watches and the history in Protos/client.proto.

package struct WatchRequest: Hashable, MappedMessage {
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

    package static let format = MessageFormat(
        raft__client__v1__watch_request__init, Self(KeyRange(from: [], upTo: nil), after: nil), budget: 1 << 20)
    package mutating func map(_ message: inout Raft__Client__V1__WatchRequest, _ field: FieldMapper) {
        let upTo: [UInt8] = field.value(range.upTo ?? [], &message.up_to)
        let hasEnd = field.value(range.upTo != nil, &message.has_up_to)
        range = KeyRange(from: field.value(range.from, &message.from), upTo: hasEnd ? upTo : nil)
        let after = ChangePosition(
            revision: field.value(position?.revision ?? 0, &message.after_revision),
            ordinal: field.value(position?.ordinal ?? 0, &message.after_ordinal))
        position = field.value(position != nil, &message.has_position) ? after : nil
        field(&options.includesPrevious, &message.with_previous)
        options.includesPuts = !field.value(!options.includesPuts, &message.without_puts)
        options.includesDeletes = !field.value(!options.includesDeletes, &message.without_deletes)
    }
}

package struct WatchProgress: Hashable, MappedMessage {
    /// The total size of the messages that the client has consumed since the stream began.
    package var takenBytes: UInt64
    /// Whether the node shall report its position as soon as it has sent everything that it has applied by now.
    package var wantsPosition: Bool
    package init(takenBytes: UInt64, wantsPosition: Bool = false) {
        self.takenBytes = takenBytes
        self.wantsPosition = wantsPosition
    }

    package static let format = MessageFormat(raft__client__v1__watch_progress__init, Self(takenBytes: 0))
    package mutating func map(_ message: inout Raft__Client__V1__WatchProgress, _ field: FieldMapper) {
        field(&takenBytes, &message.taken_bytes)
        field(&wantsPosition, &message.wants_position)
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

package struct CompactRequest: Hashable, MappedMessage {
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

    package static let format = MessageFormat(raft__client__v1__compact_request__init, Self(revision: 0))
    package mutating func map(_ message: inout Raft__Client__V1__CompactRequest, _ field: FieldMapper) {
        field(&revision, &message.revision)
        field.message(&session, &message.session)
        field(&forwards, &message.forward)
    }
}

package struct CompactResponse: Hashable, MappedMessage {
    /// The last revision whose history is deleted.
    package var revision: UInt64
    package init(revision: UInt64) { self.revision = revision }

    package static let format = MessageFormat(raft__client__v1__compact_response__init, Self(revision: 0))
    package mutating func map(_ message: inout Raft__Client__V1__CompactResponse, _ field: FieldMapper) {
        field(&revision, &message.revision)
    }
}
