/// How an ``OutputCodec`` writes a type, as far as two releases must agree on it.
enum OutputForm {
    /// Bytes that only a type of this name reads.
    case builtIn(name: String)
    /// A byte for the case, and then one of the parts. They are named by what they add to a path.
    case tagged(name: String, parts: [String: OutputForm])
    /// As CBOR, or by the program's own code.
    case coded(Any.Type)

    init(of type: Any.Type) {
        if let tagged = type as? any TaggedOutput.Type {
            self = tagged.outputForm
        } else if type == Void.self {
            self = .builtIn(name: "Void")
        } else if [Bool.self, String.self, [UInt8].self].contains(where: { $0 == type })
            || type is any (ReplicatedOutput & FixedWidthInteger).Type
        {
            self = .builtIn(name: type == Int64.self ? "Int" : "\(type)")
        } else {
            self = .coded(type)
        }
    }
}

extension OutputForm {
    var codedTypes: [Any.Type] {
        switch self {
        case .builtIn: []
        case .tagged(_, let parts): parts.sorted { $0.key < $1.key }.flatMap(\.value.codedTypes)
        case .coded(let type): [type]
        }
    }
}

private protocol TaggedOutput {
    static var outputForm: OutputForm { get }
}

extension Optional: TaggedOutput where Wrapped: ReplicatedOutput {
    fileprivate static var outputForm: OutputForm {
        .tagged(name: "Optional", parts: ["": OutputForm(of: Wrapped.self)])
    }
}

extension Result: TaggedOutput {
    fileprivate static var outputForm: OutputForm {
        .tagged(name: "Result", parts: [".success": OutputForm(of: Success.self), ".failure": .coded(Failure.self)])
    }
}
