/// What a type's `init(from:)` first asks of its decoder.
enum FirstRequest: Equatable, Sendable {
    /// A type of coding keys.
    struct Keys: Equatable {
        let typeName: String
        /// Nil unless it is an enum without associated values.
        let cases: [EnumCase]?
    }

    /// It has returned without a request, as a type without properties does.
    case nothing
    case keys(Keys)
    case list
    case value(Any.Type)
    case whetherNil
    case unknown

    init<Key: CodingKey>(keyedBy type: Key.Type) {
        self = .keys(Keys(typeName: String(reflecting: type), cases: EnumCase.all(ofKeys: type)))
    }

    static func == (a: Self, b: Self) -> Bool { a.words == b.words }

    /// The form in which it leaves a probe's process. The address of a type may be valid only there.
    var words: [String] {
        switch self {
        case .nothing: ["nothing"]
        case .keys(let keys):
            [keys.cases == nil ? "any keys" : "keys", keys.typeName]
                + (keys.cases ?? []).flatMap { [$0.name, $0.stored] }
        case .list: ["list"]
        case .value(let type): ["value", String(reflecting: type), _mangledTypeName(type) ?? ""]
        case .whetherNil: ["nil"]
        case .unknown: []
        }
    }

    /// - Parameter likelyTypes: a private type cannot be found by its name, so it must be among these.
    init(words: [String], likelyTypes: [Any.Type]) {
        switch (words.first, words.count) {
        case ("nothing", _): self = .nothing
        case ("any keys", 2): self = .keys(Keys(typeName: words[1], cases: nil))
        case ("keys", 2...):
            let cases = stride(from: 2, to: words.count - 1, by: 2).map {
                EnumCase(name: words[$0], stored: words[$0 + 1])
            }
            self = .keys(Keys(typeName: words[1], cases: cases))
        case ("list", _): self = .list
        case ("value", 3):
            let type = likelyTypes.first { String(reflecting: $0) == words[1] } ?? _typeByName(words[2])
            self = type.map { .value($0) } ?? .unknown
        case ("nil", _): self = .whetherNil
        default: self = .unknown
        }
    }
}
