/// Finds the mutable objects to which a value refers more than once, while it is encoded. Decoding makes an object for each
/// reference, and a change of one then no longer shows in the others.
final class SharedObjects {
    /// An object that was met again.
    struct Repetition: Equatable {
        let type: String
        let fields: Set<String>
    }

    /// The objects are retained, because another one could get the address of one that an `encode(to:)` has made.
    private var firstFields: [ObjectIdentifier: (object: AnyObject, field: String)] = [:]
    private var mutableTypes: [ObjectIdentifier: Bool] = [:]
    private var seenStructs: Set<ObjectIdentifier> = []
    private(set) var repetitions: [Repetition] = []

    /// - Parameter field: the name of the innermost property that holds the value.
    func note<Value>(_ value: Value, in field: @autoclosure () -> String) {
        guard Value.self is AnyClass else { return noteStorage(of: Value.self) }
        let object = value as AnyObject
        guard isMutable(type(of: object)) else { return }
        guard let first = firstFields[ObjectIdentifier(object)] else {
            firstFields[ObjectIdentifier(object)] = (object, field())
            return
        }
        repetitions.append(Repetition(type: "\(Value.self)", fields: [first.field, field()]))
    }

    /// A struct that holds nothing but an object of a class of its own copies it on write, so its values share nothing.
    private func noteStorage(of type: Any.Type) {
        guard seenStructs.insert(ObjectIdentifier(type)).inserted, TypeField.Kind(of: type) == .structure else {
            return
        }
        let fields = TypeField.all(of: type)
        guard fields.count == 1, let storage = fields.first?.type, storage is AnyClass,
            String(reflecting: storage).hasPrefix(String(reflecting: type) + ".")
        else { return }
        mutableTypes[ObjectIdentifier(storage)] = false
    }

    /// A constant that cannot be encoded may be a lock around a variable. The encoder meets the objects in the others.
    private func isMutable(_ type: Any.Type) -> Bool {
        if let known = mutableTypes[ObjectIdentifier(type)] { return known }
        let isMutable = TypeField.all(of: type).contains { field in
            let isCache = field.name.hasPrefix("$") || field.type is any LocalMark.Type
            return !isCache && (field.isVariable || !(field.type is any Encodable.Type))
        }
        mutableTypes[ObjectIdentifier(type)] = isMutable
        return isMutable
    }

    /// Throws unless the restored value shares as much as the original, because its `init(from:)` joins the objects again.
    static func check(_ original: [Repetition], restored: [Repetition]) throws(RaftError) {
        guard restored.count < original.count,
            let lost = original.first(where: { !restored.prefix(64).contains($0) }) ?? original.first
        else { return }
        let fields = lost.fields.sorted().map { "`\($0)`" }.joined(separator: " and ")
        throw RaftError(
            .snapshotFailed,
            "one \(lost.type) is referred to twice, in \(fields), and would be restored as two objects; keep it in one place, and refer to it by a key elsewhere"
        )
    }
}
