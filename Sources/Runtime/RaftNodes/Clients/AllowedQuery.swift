internal import RaftProtocol
internal import RaftTransport

/// A type of query that clients may ask, without that type.
struct AllowedQuery<Machine: StateMachine>: Sendable {
    /// Returns how to encode the answer, which need not be on the state machine's thread; nil if the client has it.
    typealias Answering = @Sendable (borrowing Machine) throws -> Encoding?
    typealias Encoding = @Sendable () throws -> [UInt8]

    struct Admitted {
        /// Nil unless the query waits for a change of one topic.
        var topic: Topic?
        let answering: Answering
    }

    let subject: @Sendable (_ query: [UInt8]) -> TrapSubject
    /// Decodes a query and asks whether the caller may ask it.
    let admit: @Sendable (AskRequest, MachineCall<Machine>) throws -> Admitted

    init<Asked: Query>(
        subject: @escaping @Sendable ([UInt8]) -> TrapSubject,
        _ isAllowed: @escaping @Sendable (String, Asked, Principal) -> Bool
    )
    where Asked.Machine == Machine {
        self.subject = subject
        admit = { request, call in
            let query = try call.decode(Asked.self, from: request.query)
            guard call.service.isForHosts || isAllowed(call.group, query, call.call.principal) else {
                throw call.denial("ask this \(request.name)")
            }
            guard request.known.isEmpty else {
                let topic = (query as? any TopicQuery)?.topic
                return Admitted(topic: topic, answering: try Self.answering(query, unless: request.known, call))
            }
            return Admitted { machine in
                let answer = try query.answer(from: machine)
                return { try CodedValue.message(answer) }
            }
        }
    }

    private static func answering<Asked: Query>(
        _ query: Asked, unless knownBytes: [UInt8], _ call: MachineCall<Machine>
    ) throws -> Answering where Asked.Machine == Machine {
        let known = try call.reading("known answer") {
            try CodedValue.message(Asked.Answer.self, from: knownBytes, isStrict: false)
        }
        return { machine in
            let answer = try query.answer(from: machine)
            // An answer with NaN, or with a property that is not coded, differs from its own decoded form.
            if answer == known || (try? CodedValue.message(answer)) == knownBytes { return nil }
            return { try CodedValue.message(answer) }
        }
    }
}
