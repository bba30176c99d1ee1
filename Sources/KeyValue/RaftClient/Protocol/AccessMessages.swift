package import CKeyValueProtos
internal import CProtobufC
internal import CRaftProtos
internal import Raft
package import RaftKeyValueModel
package import RaftProtocol
package import RaftTransport

/// `raft.admin.v1.ReadAccessResponse`.
package struct ReadAccessResponse: Hashable, Sendable {
    package var rules: AccessRules
    package init(_ rules: AccessRules) { self.rules = rules }

    package func encoded() -> [UInt8] {
        var writer = WireWriter()
        writer.put(1, rules.withoutScope.encoded())
        if rules.hasScope { writer.put(3, rules.encoded()) }
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        let encoded = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__admin__v1__read_access_response__unpack
        ) { message in
            let fields = [message.pointee.rules_with_scope, message.pointee.rules_with_limits]
            return ProtobufCodec.bytes(fields.first { $0.len > 0 } ?? message.pointee.rules)
        }
        do { rules = try AccessRules(decoding: encoded[...]) } catch {
            throw RPCStatus(.invalidArgument, error.message)
        }
    }
}

/// `raft.admin.v1.ChangeAccessRequest`. Its answer is empty.
package struct ChangeAccessRequest: Hashable, Sendable {
    package var change: AccessChange
    package init(_ change: AccessChange) { self.change = change }

    package func encoded() -> [UInt8] {
        var writer = WireWriter()
        // A node of 0.8.0 reads only the first field.
        writer.put(1, change.inVersion4.encoded())
        if change.isNewInVersion5 { writer.put(2, change.encoded()) }
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        let encoded = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__admin__v1__change_access_request__unpack
        ) { ProtobufCodec.bytes($0.pointee.newer_change.len > 0 ? $0.pointee.newer_change : $0.pointee.change) }
        do { change = try AccessChange(decoding: encoded[...]) } catch {
            throw RPCStatus(.invalidArgument, error.message)
        }
    }
}

/// `raft.client.v1.AccessStatusResponse`.
package struct AccessStatusResponse: Hashable, MappedMessage {
    package var isEnforced: Bool
    package init(isEnforced: Bool) { self.isEnforced = isEnforced }

    package static let format = MessageFormat(
        raft__client__v1__access_status_response__init, Self(isEnforced: false), budget: 1 << 20)
    package mutating func map(_ message: inout Raft__Client__V1__AccessStatusResponse, _ field: FieldMapper) {
        field(&isEnforced, &message.enabled)
    }
}
