/// Translates one type of message or query, and its results, between JSON and the bytes that hosts take.
///
/// Both functions run the program's code.
final class JSONCall: Sendable {
    let kind: String
    let name: String
    let isQuery: Bool
    let isOpenToClients: Bool
    let encode: @Sendable (_ json: String, _ id: String, _ key: String?) throws -> [UInt8]
    let decodeResult: @Sendable ([UInt8]) throws -> String

    init<Service: ActorService, Message: ActorMessage>(message _: Message.Type, of _: Service.Type) {
        kind = Message.Target.kind
        name = Message.name
        isQuery = false
        isOpenToClients = Message.isOpenToClients
        encode = { json, id, key in
            let message = try CodedValue.value(Message.self, fromJSON: json)
            let command: ActorGroup<Service>.Command =
                if let key { try .init(message, to: id, key: key) } else { try .init(message, to: id) }
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            return bytes
        }
        decodeResult = { bytes in
            let output = ActorGroup<Service>.Output(decoding: bytes[...])
            if let refusal = output.refusal { throw HTTPFailure(.keyReused, refusal, isFromReplica: true) }
            return try Message.json(of: output.reply(to: Message.self), style: .readable)
        }
    }

    init<Service: ActorService, Asked: ActorQuery>(query _: Asked.Type, of _: Service.Type) {
        kind = Asked.Target.kind
        name = Asked.name
        isQuery = true
        isOpenToClients = Asked.isOpenToClients
        encode = { json, id, _ in
            let query = try CodedValue.value(Asked.self, fromJSON: json)
            return try CodedValue.message(ActorQuestion<Service, Asked>(query, of: id))
        }
        decodeResult = { bytes in
            try CodedValue.json(CodedValue.message(Asked.Answer.self, from: bytes, isStrict: false), style: .readable)
        }
    }

    /// The name that hosts have for a query.
    var fullName: String { "\(kind)/\(name)" }

    /// The method whose roles may make this call.
    var method: Method { isQuery ? ClientMethods.ask : ClientMethods.propose }
}
