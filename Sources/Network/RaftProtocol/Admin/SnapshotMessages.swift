internal import CProtobufC
package import CRaftProtos
package import Raft
package import RaftTransport

/// `raft.admin.v1.TriggerSnapshotRequest`.
package struct TriggerSnapshotRequest: Hashable, MappedMessage {
    /// Whether the call fails unless the snapshot has every write that was acknowledged before.
    package var mustBeComplete: Bool
    /// How long the node may take to confirm that; zero for half of the call's timeout.
    package var confirmationTimeout = Duration.zero
    package init(mustBeComplete: Bool = false) { self.mustBeComplete = mustBeComplete }

    package static let format = MessageFormat(raft__admin__v1__trigger_snapshot_request__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__TriggerSnapshotRequest, _ field: FieldMapper) {
        field(&mustBeComplete, &message.must_be_complete)
        confirmationTimeout = field.milliseconds(confirmationTimeout, &message.confirmation_timeout)
    }
}

/// `raft.admin.v1.PushSnapshotRequest`.
package struct PushSnapshotRequest: Hashable, MappedMessage {
    /// The member that receives the snapshot; nil for all members but the leader.
    package var peer: NodeID?
    package init(peer: NodeID?) { self.peer = peer }

    package static let format = MessageFormat(raft__admin__v1__push_snapshot_request__init, Self(peer: nil))
    package mutating func map(_ message: inout Raft__Admin__V1__PushSnapshotRequest, _ field: FieldMapper) {
        field(&peer, &message.peer)
    }
}

extension SnapshotSummary: MappedMessage {
    package static let format = MessageFormat(
        raft__admin__v1__snapshot_response__init, Self(id: .blank, last: .zero, byteCount: 0))
    package mutating func map(_ message: inout Raft__Admin__V1__SnapshotResponse, _ field: FieldMapper) {
        self = Self(
            id: id.mapped(&message.builder, &message.number, field),
            last: LogID(
                term: field.value(last.term, &message.last_term), index: field.value(last.index, &message.last_index)),
            byteCount: field.value(byteCount, &message.byte_count))
    }
}

/// `raft.admin.v1.ReadSnapshotRequest`.
package struct ReadSnapshotRequest: Hashable, MappedMessage {
    package var id: SnapshotID
    package var offset: UInt64
    package init(id: SnapshotID, offset: UInt64) {
        self.id = id
        self.offset = offset
    }

    package static let format = MessageFormat(raft__admin__v1__read_snapshot_request__init, Self(id: .blank, offset: 0))
    package mutating func map(_ message: inout Raft__Admin__V1__ReadSnapshotRequest, _ field: FieldMapper) {
        id = id.mapped(&message.builder, &message.number, field)
        field(&offset, &message.offset)
    }
}

extension SnapshotPiece {
    /// `raft.admin.v1.ReadSnapshotResponse`. The offset is not encoded: the client knows it from its request.
    package func encoded() -> [UInt8] {
        var message = emptyMessage(raft__admin__v1__read_snapshot_response__init)
        return ProtobufCodec.lending(manifest.encoded) { manifest in
            ProtobufCodec.lending(bytes) { content in
                (message.manifest, message.content) = (manifest, content)
                return ProtobufCodec.encode(message)
            }
        }
    }

    package init(decoding response: [UInt8], at offset: UInt64) throws(RPCStatus) {
        let piece = try ReadSnapshotResponse(decoding: response)
        do throws(RaftError) {
            self.init(
                manifest: try SnapshotManifest(decoding: piece.manifest.bytes), offset: offset, bytes: piece.bytes)
        } catch {
            throw RPCStatus(.internal, error.message)
        }
    }
}

/// `raft.admin.v1.ReadSnapshotResponse`: a ``SnapshotPiece`` whose manifest may be of a later release.
package struct ReadSnapshotResponse: Sendable {
    package let manifest: EncodedManifest
    package let bytes: [UInt8]

    package init(decoding response: [UInt8]) throws(RPCStatus) {
        let (encoded, content) = try ProtobufCodec.decode(
            response, budget: ClientMethods.unpackBudget, unpack: raft__admin__v1__read_snapshot_response__unpack
        ) { (ProtobufCodec.bytes($0.pointee.manifest), ProtobufCodec.bytes($0.pointee.content)) }
        do throws(RaftError) { manifest = try EncodedManifest(bytes: encoded) } catch {
            throw RPCStatus(.internal, error.message)
        }
        bytes = content
    }
}

extension SnapshotID {
    fileprivate static let blank = SnapshotID(builder: Incarnation(rawValue: 0), number: 0)

    fileprivate func mapped(_ first: inout UInt64, _ second: inout UInt64, _ field: FieldMapper) -> SnapshotID {
        Self(
            builder: Incarnation(rawValue: field.value(builder.rawValue, &first)), number: field.value(number, &second))
    }
}
