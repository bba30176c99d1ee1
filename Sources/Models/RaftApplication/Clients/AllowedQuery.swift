package import Raft

/// A type of query that clients may ask, without that type.
package struct AllowedQuery<Machine: StateMachine>: Sendable {
    /// Returns how to encode the answer, which need not be on the state machine's thread; nil if the client has it.
    package typealias Answering = @Sendable (borrowing Machine) throws -> Encoding?
    package typealias Encoding = @Sendable () throws -> [UInt8]

    package struct Admitted: Sendable {
        /// Nil unless the query waits for a change of one topic.
        package var topic: Topic?
        package let answering: Answering
    }

    package let type: any Query.Type
    package let subject: @Sendable (_ query: [UInt8]) -> TrapSubject
    /// Decodes a query and asks whether the caller may ask it. Throws a ``ClientRefusal``.
    ///
    /// `known` is the answer that a waiting client has, or empty. `caller` is nil for the program on a host.
    package let admit:
        @Sendable (_ query: [UInt8], _ known: [UInt8], _ caller: Principal?, _ group: String) throws -> Admitted

    init<Asked: Query>(
        subject: @escaping @Sendable ([UInt8]) -> TrapSubject,
        _ isAllowed: @escaping @Sendable (String, Asked, Principal) -> Bool
    )
    where Asked.Machine == Machine {
        type = Asked.self
        self.subject = subject
        admit = { bytes, known, caller, group in
            let query: Asked
            do { query = try CodedValue.message(Asked.self, from: bytes, isStrict: true) } catch {
                throw ClientRefusal.unknown(ClientRefusal.reason(unreadable: "query", by: Machine.self, error))
            }
            if let caller {
                let mayRead = caller.role == .client || caller.role == .clientRead
                guard mayRead, isAllowed(group, query, caller) else {
                    throw ClientRefusal.denied(action: "ask this \(Asked.queryName)")
                }
            }
            guard known.isEmpty else {
                let topic = (query as? any TopicQuery)?.topic
                return Admitted(topic: topic, answering: Self.answering(query, unless: known))
            }
            return Admitted { machine in
                let answer = try query.answer(from: machine)
                return { try CodedValue.message(answer) }
            }
        }
    }

    private static func answering<Asked: Query>(
        _ query: Asked, unless knownBytes: [UInt8]
    ) -> Answering where Asked.Machine == Machine {
        // The answer of another release may be unreadable here. It then counts as changed, and the client gets ours.
        let known = Result { try CodedValue.message(Asked.Answer.self, from: knownBytes, isStrict: false) }
        return { machine in
            let answer = try query.answer(from: machine)
            if case .success(let known) = known, answer == known { return nil }
            // An answer with NaN, or with a property that is not coded, differs from its own decoded form.
            if (try? CodedValue.message(answer)) == knownBytes { return nil }
            return { try CodedValue.message(answer) }
        }
    }
}
