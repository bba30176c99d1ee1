/// The keys of one value that the type which reads it does not have.
///
/// A decoder usually ignores such keys. For a command that is dangerous: a member with an older program would apply it
/// without the new field, and its state would silently differ from that of the others.
final class UnknownKeys {
    private let all: [String]
    private let path: CodingPath
    /// Nil as long as nobody has looked at the keys.
    private var names: Set<String>?

    init(_ all: [String], at path: CodingPath) {
        self.all = all
        self.path = path
    }

    /// Notes that keys of this type are read. A type may read its value in several steps, each with other keys.
    func read<Key: CodingKey>(by _: Key.Type) {
        if names?.isEmpty == true { return }
        let here = all.lazy.filter { Key(stringValue: $0) == nil }
        names = names?.intersection(here) ?? Set(here)
    }

    /// Notes that the value was read. A type without properties never looks at the keys.
    func finish() { if names == nil { names = Set(all) } }

    var isEmpty: Bool { names?.isEmpty ?? true }

    /// The reason why the value must be refused, with the place of the field; nil if all keys are known.
    var error: DecodingError? {
        guard let name = names?.min() else { return nil }
        return .dataCorrupted(
            .init(
                codingPath: path.keys,
                debugDescription:
                    "this version of the program does not know the field \"\(name)\"; run the version that wrote it, or a later one"
            ))
    }
}

/// All values in which unknown keys were found. Another step of reading may have asked for them later.
final class UnknownFields {
    private var values: [UnknownKeys] = []

    func note(_ keys: UnknownKeys) { if !keys.isEmpty { values.append(keys) } }
    var error: DecodingError? { values.lazy.compactMap(\.error).first }
}
