extension ActorCallList: CallList {
    package var names: [CallName] { calls.map { CallName(kind: $0.kind, name: $0.name, isQuery: $0.isQuery) } }

    package func refusal(in output: ArraySlice<UInt8>) -> String? { ClientMessage.refusal(in: output) }
}
