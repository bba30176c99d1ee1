internal import CProtobufC
package import CRaftProtos
package import Raft
package import RaftTransport

// The messages for batches of commands and queries in Protos/calls.proto.

package struct ProposeBatchRequest: Hashable, MappedMessage {
    package var commands: [[UInt8]]
    /// One for each command.
    package var sessions: [SessionRequest]

    package init(commands: [[UInt8]], sessions: [SessionRequest]) {
        (self.commands, self.sessions) = (commands, sessions)
    }

    package static let format = MessageFormat(
        raft__client__v1__propose_batch_request__init, Self(commands: [], sessions: []),
        budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Client__V1__ProposeBatchRequest, _ field: FieldMapper) {
        var numbers: [UInt64] = []
        numbers.reserveCapacity(3 * sessions.count)
        for request in sessions {
            numbers.append(request.session.rawValue)
            numbers.append(request.sequence)
            numbers.append(request.lowestUnanswered)
        }
        guard field.admits(batchOf: message.n_commands) else { return }
        field.list(&commands, &message.commands, &message.n_commands)
        field.list(&numbers, &message.sessions, &message.n_sessions)
        guard numbers.count == 3 * commands.count else {
            return field.refuse(
                "\(commands.count) commands have \(numbers.count) session numbers instead of three each")
        }
        sessions = stride(from: 0, to: numbers.count, by: 3).map {
            SessionRequest(
                session: SessionID(numbers[$0]), sequence: numbers[$0 + 1], lowestUnanswered: numbers[$0 + 2])
        }
    }
}

package struct AskBatchRequest: Hashable, MappedMessage {
    package var names: [String]
    /// One for each name.
    package var queries: [[UInt8]]
    package var consistency: ReadConsistency

    package init(names: [String], queries: [[UInt8]], consistency: ReadConsistency) {
        (self.names, self.queries, self.consistency) = (names, queries, consistency)
    }

    package static let format = MessageFormat(
        raft__client__v1__ask_batch_request__init, Self(names: [], queries: [], consistency: .linearizable),
        budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Client__V1__AskBatchRequest, _ field: FieldMapper) {
        guard field.admits(batchOf: max(message.n_names, message.n_queries)) else { return }
        field.list(&names, &message.names, &message.n_names)
        field.list(&queries, &message.queries, &message.n_queries)
        guard names.count == queries.count else {
            return field.refuse("\(queries.count) queries have \(names.count) names")
        }
        guard field.isDecoding else {
            (message.consistency, message.bound) = (Consistency(consistency).wire, Consistency(consistency).bound)
            return
        }
        do { consistency = try Consistency(message.consistency, bound: message.bound).atNode() } catch {
            field.refusal = error
        }
    }
}

package struct BatchResponse: Hashable, MappedMessage {
    package var results: [Result<[UInt8], RPCStatus>]
    /// Names the results that follow; 0 if there are none.
    package var rest: UInt64

    package init(results: [Result<[UInt8], RPCStatus>], rest: UInt64 = 0) {
        (self.results, self.rest) = (results, rest)
    }

    package static let format = MessageFormat(
        raft__client__v1__batch_response__init, Self(results: []), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Client__V1__BatchResponse, _ field: FieldMapper) {
        var (values, failures): ([[UInt8]], [Failure]) = ([], [])
        values.reserveCapacity(results.count)
        for result in results {
            switch result {
            case .success(let bytes): values.append(bytes)
            case .failure(let status):
                failures.append(Failure(position: UInt32(values.count), status: status))
                values.append([])
            }
        }
        guard field.admits(batchOf: max(message.n_values, message.n_failures)) else { return }
        field.list(&values, &message.values, &message.n_values)
        field.messages(&failures, &message.failures, &message.n_failures)
        field(&rest, &message.rest)
        guard field.isDecoding else { return }
        results = values.map { .success($0) }
        for failure in failures {
            guard failure.position < values.count else {
                return field.refuse("call \(failure.position) of \(values.count) has failed")
            }
            results[Int(failure.position)] = .failure(failure.status)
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

extension FieldMapper {
    fileprivate func refuse(_ reason: String) { refusal = RPCStatus(.invalidArgument, reason) }

    fileprivate func admits(batchOf count: Int) -> Bool {
        guard count > ClientMethods.maximumBatchCount else { return true }
        refuse("a batch has \(count) calls, the limit is \(ClientMethods.maximumBatchCount); split it")
        return false
    }
}
