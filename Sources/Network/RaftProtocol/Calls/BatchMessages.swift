internal import CProtobufC
package import CRaftProtos
package import Raft
package import RaftTransport

// The messages for batches of commands and queries in Protos/calls.proto.

package struct ProposeBatchRequest: Hashable, Sendable {
    /// Decoded ones share a buffer, and none begins at index 0.
    package var commands: [ArraySlice<UInt8>]
    /// One for each command.
    package var sessions: [SessionRequest]
    /// Whether the response should name the entry of each command.
    package var wantsIDs: Bool
    /// One for each command in a call of `proposeBatchWithKeys`, and otherwise none.
    package var keys: [[UInt8]]

    package init(
        commands: [ArraySlice<UInt8>], sessions: [SessionRequest], wantsIDs: Bool = false, keys: [[UInt8]] = []
    ) {
        self.commands = commands
        self.sessions = sessions
        self.wantsIDs = wantsIDs
        self.keys = keys
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__ProposeBatchRequest()
        raft__client__v1__propose_batch_request__init(&message)
        message.wants_ids = wantsIDs ? 1 : 0
        var numbers: [UInt64] = []
        numbers.reserveCapacity(3 * sessions.count)
        for request in sessions {
            numbers.append(request.session.rawValue)
            numbers.append(request.sequence)
            numbers.append(request.lowestUnanswered)
        }
        return numbers.withUnsafeMutableBufferPointer { numbers in
            (message.sessions, message.n_sessions) = (numbers.baseAddress, numbers.count)
            return lending(commands) { fields in
                (message.commands, message.n_commands) = (fields.baseAddress, fields.count)
                return lending(keys.lazy.map { $0[...] }) { keys in
                    message.keys = keys.baseAddress
                    message.n_keys = keys.count
                    return ProtobufCodec.encode(message)
                }
            }
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__propose_batch_request__unpack
        ) { message throws(RPCStatus) in
            let fields = try batch(message.pointee.commands, count: message.pointee.n_commands)
            let numbers = UnsafeBufferPointer(start: message.pointee.sessions, count: message.pointee.n_sessions)
            guard numbers.count == 3 * fields.count else {
                throw RPCStatus(
                    .invalidArgument,
                    "\(fields.count) commands have \(numbers.count) session numbers instead of three each")
            }
            var joined: [UInt8] = []
            joined.reserveCapacity(fields.reduce(1) { $0 + $1.len })
            joined.append(0)
            for field in fields { joined += UnsafeBufferPointer(start: field.data, count: field.len) }
            var end = 1
            let commands = fields.map { field in
                end += field.len
                return joined[end - field.len..<end]
            }
            let sessions = fields.indices.map {
                SessionRequest(
                    session: SessionID(numbers[3 * $0]), sequence: numbers[3 * $0 + 1],
                    lowestUnanswered: numbers[3 * $0 + 2])
            }
            let keys = try batch(message.pointee.keys, count: message.pointee.n_keys).map(ProtobufCodec.bytes)
            return ProposeBatchRequest(
                commands: commands, sessions: sessions, wantsIDs: message.pointee.wants_ids != 0, keys: keys)
        }
    }
}

package struct AskBatchRequest: Hashable, Sendable {
    package var names: [String]
    /// One for each name.
    package var queries: [[UInt8]]
    package var consistency: ReadConsistency

    package init(names: [String], queries: [[UInt8]], consistency: ReadConsistency) {
        (self.names, self.queries, self.consistency) = (names, queries, consistency)
    }

    package func encoded() -> [UInt8] {
        let consistency = Consistency(consistency)
        var message = Raft__Client__V1__AskBatchRequest()
        raft__client__v1__ask_batch_request__init(&message)
        (message.consistency, message.bound) = (consistency.wire, consistency.bound)
        return lending(names: names) { names in
            (message.names, message.n_names) = (names.baseAddress, names.count)
            return lending(queries.lazy.map { $0[...] }) { fields in
                (message.queries, message.n_queries) = (fields.baseAddress, fields.count)
                return ProtobufCodec.encode(message)
            }
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__ask_batch_request__unpack
        ) { message throws(RPCStatus) in
            let names = try batch(message.pointee.names, count: message.pointee.n_names)
            let queries = try batch(message.pointee.queries, count: message.pointee.n_queries)
            guard names.count == queries.count else {
                throw RPCStatus(.invalidArgument, "\(queries.count) queries have \(names.count) names")
            }
            return AskBatchRequest(
                names: names.map { ProtobufCodec.string($0) }, queries: queries.map(ProtobufCodec.bytes),
                consistency: try Consistency(message.pointee.consistency, bound: message.pointee.bound).atNode())
        }
    }
}

package struct BatchResponse: Hashable, Sendable {
    package var results: [Result<[UInt8], RPCStatus>]
    /// Names the results that follow; 0 if there are none.
    package var rest: UInt64
    /// One for each result, as in ``ProposeResponse/id``. Empty if the node has named no entries.
    package var ids: [LogID?]

    package init(results: [Result<[UInt8], RPCStatus>], rest: UInt64 = 0, ids: [LogID?] = []) {
        self.results = results
        self.rest = rest
        self.ids = ids
    }

    package func encoded() -> [UInt8] { Self.encode(results.map { $0.map { $0[...] } }, rest: rest, ids: ids) }

    /// Encodes a response whose results may share their memory.
    package static func encode(_ results: [Result<ArraySlice<UInt8>, RPCStatus>], rest: UInt64, ids: [LogID?] = [])
        -> [UInt8]
    {
        var message = Raft__Client__V1__BatchResponse()
        raft__client__v1__batch_response__init(&message)
        message.rest = rest
        var failures: [Failure] = []
        for case (let position, .failure(let status)) in results.enumerated() {
            failures.append(Failure(position: UInt32(position), status: status))
        }
        let mapper = failures.isEmpty ? nil : FieldMapper(isDecoding: false)
        defer { withExtendedLifetime(mapper) {} }
        mapper?.messages(&failures, &message.failures, &message.n_failures)
        let values = results.lazy.map { result -> ArraySlice<UInt8> in
            if case .success(let bytes) = result { bytes } else { [] }
        }
        var numbers: [UInt64] = []
        for id in ids {
            numbers.append(id?.term.rawValue ?? 0)
            numbers.append(id?.index.rawValue ?? 0)
        }
        return numbers.withUnsafeMutableBufferPointer { numbers in
            message.ids = numbers.baseAddress
            message.n_ids = numbers.count
            return lending(values) { fields in
                (message.values, message.n_values) = (fields.baseAddress, fields.count)
                return ProtobufCodec.encode(message)
            }
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__batch_response__unpack
        ) { message throws(RPCStatus) in
            let values = try batch(message.pointee.values, count: message.pointee.n_values)
            var response = BatchResponse(
                results: values.map { .success(ProtobufCodec.bytes($0)) }, rest: message.pointee.rest)
            for case let fields? in try batch(message.pointee.failures, count: message.pointee.n_failures) {
                let failure = Failure(fields: fields.pointee, FieldMapper(isDecoding: true))
                guard failure.position < values.count else {
                    throw RPCStatus(.invalidArgument, "call \(failure.position) of \(values.count) has failed")
                }
                response.results[Int(failure.position)] = .failure(failure.status)
            }
            let numbers = UnsafeBufferPointer(start: message.pointee.ids, count: message.pointee.n_ids)
            guard !numbers.isEmpty else { return response }
            guard numbers.count == 2 * values.count else {
                throw RPCStatus(
                    .invalidArgument,
                    "\(values.count) results have \(numbers.count) numbers for ids instead of two each")
            }
            response.ids = values.indices.map { LogID(wireTerm: numbers[2 * $0], index: numbers[2 * $0 + 1]) }
            return response
        }
    }

    private struct Failure: MappedMessage {
        var position: UInt32
        var status: RPCStatus

        static let format = MessageFormat(
            raft__client__v1__batch_failure__init, Self(position: 0, status: RPCStatus(.unknown, "")))
        mutating func map(_ message: inout Raft__Client__V1__BatchFailure, _ field: FieldMapper) {
            field(&position, &message.position)
            status.code = RPCStatus.Code(rawValue: field.clamped(status.code.rawValue, &message.code))
            field(&status.message, &message.message)
            field(&status.details, &message.details)
        }
    }
}

package struct ReadRestRequest: Hashable, MappedMessage {
    package var rest: UInt64
    package init(rest: UInt64) { self.rest = rest }

    package static let format = MessageFormat(raft__client__v1__read_rest_request__init, Self(rest: 0))
    package mutating func map(_ message: inout Raft__Client__V1__ReadRestRequest, _ field: FieldMapper) {
        field(&rest, &message.rest)
    }
}

/// Reads a repeated field that has at most one element for each call.
private func batch<Field>(_ first: UnsafeMutablePointer<Field>?, count: Int) throws(RPCStatus)
    -> UnsafeBufferPointer<Field>
{
    guard count <= ClientMethods.maximumBatchCount else {
        throw RPCStatus(
            .invalidArgument, "a batch has \(count) calls, the limit is \(ClientMethods.maximumBatchCount); split it")
    }
    return UnsafeBufferPointer(start: first, count: count)
}

/// Lends a repeated field of bytes, which is valid only during the call.
private func lending(
    _ values: some Collection<ArraySlice<UInt8>>, _ body: (UnsafeMutableBufferPointer<ProtobufCBinaryData>) -> [UInt8]
) -> [UInt8] {
    var fields = values.map { ProtobufCBinaryData(len: $0.count, data: nil) }
    var joined: [UInt8] = []
    joined.reserveCapacity(fields.reduce(0) { $0 + $1.len })
    for value in values { joined += value }
    return joined.withUnsafeMutableBufferPointer { joined in
        var next = joined.baseAddress
        for position in fields.indices {
            fields[position].data = next
            next? += fields[position].len
        }
        return fields.withUnsafeMutableBufferPointer { body($0) }
    }
}

/// Lends a repeated field of strings, which is valid only during the call.
private func lending(
    names: [String], _ body: (UnsafeMutableBufferPointer<UnsafeMutablePointer<CChar>?>) -> [UInt8]
) -> [UInt8] {
    var joined: [CChar] = []
    joined.reserveCapacity(names.reduce(0) { $0 + $1.utf8.count + 1 })
    for name in names {
        name.withCString { joined += UnsafeBufferPointer(start: $0, count: name.utf8.count + 1) }
    }
    return joined.withUnsafeMutableBufferPointer { joined in
        var next = joined.baseAddress
        var fields = names.map { name -> UnsafeMutablePointer<CChar>? in
            defer { next? += name.utf8.count + 1 }
            return next
        }
        return fields.withUnsafeMutableBufferPointer { body($0) }
    }
}
