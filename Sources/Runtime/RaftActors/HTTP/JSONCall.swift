/// Translates one type of message or query, and its results, between JSON and the bytes that hosts take.
///
/// Both functions run the program's code.
final class JSONCall: Sendable {
    let kind: String
    let name: String
    let isQuery: Bool
    let isOpenToClients: Bool
    let encode: @Sendable (_ json: String, _ id: String, _ key: String?, _ caller: Principal) throws -> [UInt8]
    let decodeResult: @Sendable ([UInt8]) throws -> String

    init<Service: ActorService, Message: ActorMessage>(message _: Message.Type, of _: Service.Type, logger: Logger) {
        kind = Message.Target.kind
        name = Message.name
        isQuery = false
        isOpenToClients = Message.isOpenToClients
        let warnings = UnixTimeWarnings(about: "message \(kind)/\(name)", logger: logger)
        encode = { json, id, key, caller in
            let dates = Service.makeNumericDates()
            let message = try CodedValue.value(Message.self, fromJSON: json, dates: dates)
            warnings.note(dates, from: caller)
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

    init<Service: ActorService, Asked: ActorQuery>(query _: Asked.Type, of _: Service.Type, logger: Logger) {
        kind = Asked.Target.kind
        name = Asked.name
        isQuery = true
        isOpenToClients = true
        let warnings = UnixTimeWarnings(about: "query \(kind)/\(name)", logger: logger)
        encode = { json, id, _, caller in
            let dates = Service.makeNumericDates()
            let query = try CodedValue.value(Asked.self, fromJSON: json, dates: dates)
            warnings.note(dates, from: caller)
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
