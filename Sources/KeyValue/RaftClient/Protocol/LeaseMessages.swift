package import CKeyValueProtos
internal import CProtobufC
package import Raft
package import RaftKeyValueModel
package import RaftProtocol
package import RaftTransport

// The messages for leases in Protos/client.proto.

package struct GrantLeaseRequest: Hashable, MappedMessage {
    package var milliseconds: UInt64
    /// The session and sequence number of the command; nil for a command without a session.
    package var session: SessionRequest?
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(milliseconds: UInt64, session: SessionRequest? = nil, forwards: Bool = false) {
        self.milliseconds = milliseconds
        self.session = session
        self.forwards = forwards
    }

    package static let format = MessageFormat(raft__client__v1__grant_lease_request__init, Self(milliseconds: 0))
    package mutating func map(_ message: inout Raft__Client__V1__GrantLeaseRequest, _ field: FieldMapper) {
        field(&milliseconds, &message.milliseconds)
        field.message(&session, &message.session)
        field(&forwards, &message.forward)
    }
}

/// The request of both keep-alive and revoke.
package struct LeaseRequest: Hashable, MappedMessage {
    package var lease: UInt64
    /// For revoke: the command's session and sequence number; nil for a command without a session.
    package var session: SessionRequest?
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(lease: UInt64, session: SessionRequest? = nil, forwards: Bool = false) {
        self.lease = lease
        self.session = session
        self.forwards = forwards
    }

    package static let format = MessageFormat(raft__client__v1__lease_request__init, Self(lease: 0))
    package mutating func map(_ message: inout Raft__Client__V1__LeaseRequest, _ field: FieldMapper) {
        field(&lease, &message.lease)
        field.message(&session, &message.session)
        field(&forwards, &message.forward)
    }
}

package struct LeaseResponse: Hashable, MappedMessage {
    /// The id of the lease; nil if it does not exist.
    package var lease: UInt64?
    /// The time after which the lease expires unless it is kept alive.
    package var milliseconds: UInt64
    /// For revoke: the number of removed keys.
    package var keyCount: UInt64
    package init(lease: UInt64?, milliseconds: UInt64 = 0, keyCount: UInt64 = 0) {
        self.lease = lease
        self.milliseconds = milliseconds
        self.keyCount = keyCount
    }

    package static let format = MessageFormat(raft__client__v1__lease_response__init, Self(lease: nil))
    package mutating func map(_ message: inout Raft__Client__V1__LeaseResponse, _ field: FieldMapper) {
        field(&lease, &message.lease)
        field(&milliseconds, &message.milliseconds)
        field(&keyCount, &message.key_count)
    }
}

package struct ListLeasesResponse: Hashable, MappedMessage {
    package var leases: [LeaseSummary]
    package init(leases: [LeaseSummary]) { self.leases = leases }

    package static let format = MessageFormat(
        raft__client__v1__list_leases_response__init, Self(leases: []), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Client__V1__ListLeasesResponse, _ field: FieldMapper) {
        field.messages(&leases, &message.leases, &message.n_leases)
    }
}

package struct LeaseStatusRequest: Hashable, MappedMessage {
    package var lease: UInt64
    package var includesKeys: Bool
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(lease: UInt64, includesKeys: Bool, forwards: Bool = true) {
        self.lease = lease
        self.includesKeys = includesKeys
        self.forwards = forwards
    }

    package static let format = MessageFormat(
        raft__client__v1__lease_status_request__init, Self(lease: 0, includesKeys: false))
    package mutating func map(_ message: inout Raft__Client__V1__LeaseStatusRequest, _ field: FieldMapper) {
        field(&lease, &message.lease)
        field(&includesKeys, &message.with_keys)
        field(&forwards, &message.forward)
    }
}

/// The response to a request for the status of a lease; nil if the lease does not exist.
package struct LeaseStatusResponse: Hashable, Sendable {
    package var status: LeaseStatus?
    package init(_ status: LeaseStatus?) { self.status = status }

    package func encoded() -> [UInt8] {
        guard let status else { return [] }
        var keys: [UInt8] = []
        for key in status.keys { keys.put(counted: key) }
        var writer = WireWriter(capacity: keys.count + 40)
        writer.put(1, status.id)
        writer.put(2, status.milliseconds)
        writer.put(3, status.leftMilliseconds)
        writer.put(4, keys)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__lease_status_response__unpack
        ) { pointer throws(RPCStatus) in
            let message = pointer.pointee
            guard message.lease != 0 else { return LeaseStatusResponse(nil) }
            var status = LeaseStatus(
                id: message.lease, milliseconds: message.milliseconds, leftMilliseconds: message.left_milliseconds)
            var keys = ByteReader(ProtobufCodec.bytes(message.keys)[...], of: "keys of a lease")
            do throws(RaftError) {
                while !keys.rest.isEmpty { status.keys.append(try keys.takeCounted()) }
            } catch {
                throw RPCStatus(.invalidArgument, error.message)
            }
            return LeaseStatusResponse(status)
        }
    }
}

extension LeaseSummary: MappedMessage {
    package static let format = MessageFormat(
        raft__client__v1__lease_response__init, Self(id: 0, milliseconds: 0, keyCount: 0))
    package mutating func map(_ message: inout Raft__Client__V1__LeaseResponse, _ field: FieldMapper) {
        field(&id, &message.lease)
        field(&milliseconds, &message.milliseconds)
        field(&keyCount, &message.key_count)
    }
}
