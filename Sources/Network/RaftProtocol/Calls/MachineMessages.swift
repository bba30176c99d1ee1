internal import CProtobufC
internal import CRaftProtos
package import Raft
package import RaftTransport

// The messages for a program's own state machine in Protos/calls.proto. Hosts also send them to each other.

package struct ProposeRequest: Hashable, Sendable {
    package var command: [UInt8]
    package var session: SessionRequest?
    /// Whether a node that is not the leader forwards the request to it.
    package var forwards: Bool
    /// Whether the response should name the entry that has applied the command.
    package var wantsID: Bool
    /// Empty except in a call of `proposeWithKey`.
    package var key: [UInt8]

    package init(command: [UInt8], session: SessionRequest?, forwards: Bool, wantsID: Bool = false, key: [UInt8] = []) {
        self.key = key
        self.command = command
        self.session = session
        self.forwards = forwards
        self.wantsID = wantsID
    }

    package func encoded() -> [UInt8] {
        var (message, fields) = (Raft__Client__V1__ProposeRequest(), Raft__Client__V1__SessionRequest())
        raft__client__v1__propose_request__init(&message)
        message.forward = forwards ? 1 : 0
        message.wants_id = wantsID ? 1 : 0
        if let session {
            raft__client__v1__session_request__init(&fields)
            (fields.session, fields.sequence) = (session.session.rawValue, session.sequence)
            fields.lowest_unanswered = session.lowestUnanswered
        }
        return withUnsafeMutablePointer(to: &fields) { fields in
            ProtobufCodec.lending(command) { command in
                (message.command, message.session) = (command, session == nil ? nil : fields)
                return ProtobufCodec.lending(key) { key in
                    message.key = key
                    return ProtobufCodec.encode(message)
                }
            }
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__propose_request__unpack
        ) {
            ProposeRequest(
                command: ProtobufCodec.bytes($0.pointee.command), session: SessionRequest($0.pointee.session),
                forwards: $0.pointee.forward != 0, wantsID: $0.pointee.wants_id != 0,
                key: ProtobufCodec.bytes($0.pointee.key))
        }
    }
}

package struct ProposeResponse: Hashable, Sendable {
    package var output: [UInt8]
    /// Nil if the request did not ask for it, or if a member before 0.9.0 has served it.
    package var id: LogID?

    package init(output: [UInt8], id: LogID? = nil) {
        self.output = output
        self.id = id
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__ProposeResponse()
        raft__client__v1__propose_response__init(&message)
        if let id {
            message.term = id.term.rawValue
            message.index = id.index.rawValue
        }
        return ProtobufCodec.lending(output) { output in
            message.output = output
            return ProtobufCodec.encode(message)
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__propose_response__unpack
        ) {
            ProposeResponse(
                output: ProtobufCodec.bytes($0.pointee.output),
                id: LogID(wireTerm: $0.pointee.term, index: $0.pointee.index))
        }
    }
}

extension LogID {
    /// Nil for index 0, which no command has.
    init?(wireTerm term: UInt64, index: UInt64) {
        guard index != 0 else { return nil }
        self.init(term: Term(term), index: LogIndex(index))
    }
}

package struct AskRequest: Hashable, Sendable {
    package var name: String
    package var query: [UInt8]
    package var consistency: ReadConsistency
    /// The answer that the client has; empty if it has none.
    package var known: [UInt8]

    package init(name: String, query: [UInt8], consistency: ReadConsistency, known: [UInt8] = []) {
        self.name = name
        self.query = query
        self.consistency = consistency
        self.known = known
    }

    package func encoded() -> [UInt8] {
        let consistency = Consistency(consistency)
        var message = Raft__Client__V1__AskRequest()
        raft__client__v1__ask_request__init(&message)
        (message.consistency, message.bound) = (consistency.wire, consistency.bound)
        return name.withCString { name in
            ProtobufCodec.lending(query) { query in
                ProtobufCodec.lending(known) { known in
                    (message.name, message.query, message.known) = (UnsafeMutablePointer(mutating: name), query, known)
                    return ProtobufCodec.encode(message)
                }
            }
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__ask_request__unpack
        ) { message throws(RPCStatus) in
            AskRequest(
                name: ProtobufCodec.string(message.pointee.name), query: ProtobufCodec.bytes(message.pointee.query),
                consistency: try Consistency(message.pointee.consistency, bound: message.pointee.bound).atNode(),
                known: ProtobufCodec.bytes(message.pointee.known))
        }
    }
}

package struct AskResponse: Hashable, Sendable {
    /// Empty if it is still the known one.
    package var answer: [UInt8]
    package var index: LogIndex

    package init(answer: [UInt8], index: LogIndex) {
        self.answer = answer
        self.index = index
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Client__V1__AskResponse()
        raft__client__v1__ask_response__init(&message)
        message.index = index.rawValue
        return ProtobufCodec.lending(answer) { answer in
            message.answer = answer
            return ProtobufCodec.encode(message)
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__client__v1__ask_response__unpack
        ) { AskResponse(answer: ProtobufCodec.bytes($0.pointee.answer), index: LogIndex($0.pointee.index)) }
    }
}

extension Consistency {
    package init(_ consistency: ReadConsistency) {
        switch consistency {
        case .linearizable: self = .linearizable
        case .lease: self = .lease
        case .noOlderThan(let age): self = .noOlderThan(age)
        case .atLeast(let index): self = .atLeast(revision: index.rawValue)
        case .local: self = .local
        }
    }

    /// - Parameter offset: by how much revisions are above the indexes of their entries.
    package func atNode(offset: @autoclosure () -> UInt64 = 0) -> ReadConsistency {
        switch self {
        case .linearizable: .linearizable
        case .lease: .lease
        case .noOlderThan(let age): .noOlderThan(age)
        case .atLeast(let revision): .atLeast(LogIndex(revision - min(revision, offset())))
        case .local: .local
        }
    }
}
