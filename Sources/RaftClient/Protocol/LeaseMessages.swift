internal import CKeyValueProtos
internal import CProtobufC
package import Raft
package import RaftKeyValueModel
package import RaftTransport

// The messages for leases in Protos/client.proto.

package struct GrantLeaseRequest: Hashable, Sendable {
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

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__GrantLeaseRequest()
        raft__client__v1__grant_lease_request__init(&message)
        message.milliseconds = milliseconds
        message.forward = forwards ? 1 : 0
        return withSession(session) { session in
            message.session = session
            return ProtobufCodec.encode(message)
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__grant_lease_request__unpack) {
            GrantLeaseRequest(
                milliseconds: $0.pointee.milliseconds, session: SessionRequest($0.pointee.session),
                forwards: $0.pointee.forward != 0)
        }
    }
}

/// The request of both keep-alive and revoke.
package struct LeaseRequest: Hashable, Sendable {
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

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__LeaseRequest()
        raft__client__v1__lease_request__init(&message)
        message.lease = lease
        message.forward = forwards ? 1 : 0
        return withSession(session) { session in
            message.session = session
            return ProtobufCodec.encode(message)
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__lease_request__unpack) {
            LeaseRequest(
                lease: $0.pointee.lease, session: SessionRequest($0.pointee.session),
                forwards: $0.pointee.forward != 0)
        }
    }
}

package struct LeaseResponse: Hashable, Sendable {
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

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__LeaseResponse()
        raft__client__v1__lease_response__init(&message)
        message.lease = lease ?? 0
        message.milliseconds = milliseconds
        message.key_count = keyCount
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__lease_response__unpack) {
            LeaseResponse(
                lease: $0.pointee.lease == 0 ? nil : $0.pointee.lease, milliseconds: $0.pointee.milliseconds,
                keyCount: $0.pointee.key_count)
        }
    }
}

package struct ListLeasesResponse: Hashable, Sendable {
    package var leases: [LeaseSummary]
    package init(leases: [LeaseSummary]) { self.leases = leases }

    package func encoded() -> [UInt8] {
        let arena = MessageArena(budget: leases.count * 96 + 1024)
        var message = Raft__Client__V1__ListLeasesResponse()
        raft__client__v1__list_leases_response__init(&message)
        message.n_leases = leases.count
        message.leases = arena.repeated(
            leases.map { lease in
                var field = Raft__Client__V1__LeaseResponse()
                raft__client__v1__lease_response__init(&field)
                field.lease = lease.id
                field.milliseconds = lease.milliseconds
                field.key_count = lease.keyCount
                return field
            })
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__list_leases_response__unpack
        ) { message in
            let fields = UnsafeBufferPointer(start: message.pointee.leases, count: message.pointee.n_leases)
            return ListLeasesResponse(
                leases: fields.compactMap { field in
                    field.map {
                        LeaseSummary(
                            id: $0.pointee.lease, milliseconds: $0.pointee.milliseconds, keyCount: $0.pointee.key_count)
                    }
                })
        }
    }
}

package struct LeaseStatusRequest: Hashable, Sendable {
    package var lease: UInt64
    package var includesKeys: Bool
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    package init(lease: UInt64, includesKeys: Bool, forwards: Bool = true) {
        self.lease = lease
        self.includesKeys = includesKeys
        self.forwards = forwards
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__LeaseStatusRequest()
        raft__client__v1__lease_status_request__init(&message)
        message.lease = lease
        message.with_keys = includesKeys ? 1 : 0
        message.forward = forwards ? 1 : 0
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__client__v1__lease_status_request__unpack) {
            LeaseStatusRequest(
                lease: $0.pointee.lease, includesKeys: $0.pointee.with_keys != 0, forwards: $0.pointee.forward != 0)
        }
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
