extension JSONCall {
    convenience init<Service: ActorService, Message: ActorMessage>(message _: Message.Type, of _: Service.Type) {
        let labels = CallName(kind: Message.Target.kind, name: Message.name, isQuery: false)
        self.init(labels, isOpenToClients: Message.isOpenToClients) { json, id, key in
            let message = try CodedValue.value(Message.self, fromJSON: json)
            let command: ActorGroup<Service>.Command =
                if let key { try .init(message, to: id, key: key) } else { try .init(message, to: id) }
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            return bytes
        } decodeResult: { bytes in
            let output = ActorGroup<Service>.Output(decoding: bytes[...])
            if let refusal = output.refusal { throw HTTPFailure(.keyReused, refusal, isFromReplica: true) }
            return try Message.json(of: output.reply(to: Message.self), style: .readable)
        }
    }

    convenience init<Service: ActorService, Asked: ActorQuery>(query _: Asked.Type, of _: Service.Type) {
        let labels = CallName(kind: Asked.Target.kind, name: Asked.name, isQuery: true)
        self.init(labels, isOpenToClients: Asked.isOpenToClients) { json, id, _ in
            let query = try CodedValue.value(Asked.self, fromJSON: json)
            return try CodedValue.message(ActorQuestion<Service, Asked>(query, of: id))
        } decodeResult: {
            try Self.json(of: Asked.Answer.self, in: $0)
        }
    }

    private convenience init(
        _ labels: CallName, isOpenToClients: Bool, encode: @escaping Encode, decodeResult: @escaping DecodeResult
    ) {
        let name = "\(labels.kind)/\(labels.name)"
        // The same as for this call from any other client, so that one hold covers both.
        @Sendable func subject(_ id: String) -> TrapSubject {
            labels.isQuery ? TrapSubject(query: name, of: id) : TrapSubject(message: labels.name, to: labels.kind, id)
        }
        self.init(
            name, isQuery: labels.isQuery, labels: labels, countedMethod: ClientMethods.callGroup,
            subject: { id, _ in subject(id) },
            refusal: { isOpenToClients ? nil : "\(subject($0).text): only actors and hosts may send it" },
            encode: encode, decodeResult: decodeResult)
    }
}
