internal import RaftProtocol

// A trap in a decoder comes before the bytes by which a replica names a call. So these calls are named by their JSON.

extension JSONCall {
    /// Nil if the command or its output has no JSON.
    static func command<Machine: StateMachine>(of _: Machine.Type, isAllowed: Bool) -> JSONCall? {
        guard let type = Machine.Command.self as? any (ReplicatedCommand & Decodable).Type,
            let outputs = OutputCodec<Machine.Output>.found, let write = jsonWriter(for: Machine.Output.self)
        else { return nil }
        let name = "\(type)"
        let refusal = "this node takes no commands; its program must call `options.clients.allowCommands`"
        return JSONCall(
            name, isQuery: false, countedMethod: ClientMethods.propose,
            subject: { TrapSubject(.command, key: "json/\($1)", text: "a \(name) as JSON") },
            refusal: { _ in isAllowed ? nil : refusal }, encode: encoder(for: type),
            decodeResult: { try write(outputs.decode($0[...])) })
    }

    private static func encoder<Command: ReplicatedCommand & Decodable>(for _: Command.Type) -> Encode {
        { json, _, _ in
            var bytes: [UInt8] = []
            try CodedValue.value(Command.self, fromJSON: json).encode(into: &bytes)
            return bytes
        }
    }

    /// The node's ``EventFeed`` translates the pages, once for all readers.
    static var events: JSONCall {
        let name = EventRequest.queryName
        return JSONCall(
            name, isQuery: true, countedMethod: ClientMethods.ask,
            subject: { _, _ in TrapSubject(query: [], named: name) },
            encode: { _, _, _ in [] }, decodeResult: { _ in "" })
    }

    static func query<Asked: Query>(_: Asked.Type) -> JSONCall {
        let name = Asked.queryName
        return JSONCall(
            name, isQuery: true, countedMethod: ClientMethods.ask,
            subject: { TrapSubject(.query, key: "\(name)/json/\($1)", family: name, text: "query \(name)") },
            encode: { json, _, _ in try CodedValue.message(CodedValue.value(Asked.self, fromJSON: json)) },
            decodeResult: { try json(of: Asked.Answer.self, in: $0) })
    }
}

private typealias WriteJSON<Value> = @Sendable (Value) throws -> String

/// Nil unless the type is `Void`, `Encodable`, or a `Result` of such types.
private func jsonWriter<Value>(for _: Value.Type) -> WriteJSON<Value>? {
    func writer<Same: Encodable & SendableMetatype>(_: Same.Type) -> WriteJSON<Value> {
        { try CodedValue.json(exactCast($0, as: Same.self), style: .readable) }
    }
    if Value.self == Void.self { return { _ in "null" } }
    if let type = Value.self as? any (Encodable & SendableMetatype).Type { return writer(type) }
    return (Value.self as? any ComposedJSON.Type)?.writer(as: Value.self)
}

private protocol ComposedJSON {
    static func writer<Same>(as _: Same.Type) -> WriteJSON<Same>?
}

extension Result: ComposedJSON {
    fileprivate static func writer<Same>(as _: Same.Type) -> WriteJSON<Same>? {
        guard let success = jsonWriter(for: Success.self), let failure = jsonWriter(for: Failure.self) else {
            return nil
        }
        return { result in
            switch exactCast(result, as: Self.self) {
            case .success(let value): #"{"success":\#(try success(value))}"#
            case .failure(let error): #"{"failure":\#(try failure(error))}"#
            }
        }
    }
}
