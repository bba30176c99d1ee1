/// What a type and the types in it say about all its values.
package final class TypeShape: Sendable {
    /// A digest of the names of all properties and cases. It changes when a program gains one.
    let signature: UInt64
    /// A digest of only those names on which a ``CodedDigest`` can depend, although they are not stored: beside a set or a
    /// dictionary, the name of a property decides whether its order counts. See ``orderedProperties``.
    let orderSignature: UInt64
    /// Whether a copy of a value may change together with the original.
    let holdsObjects: Bool
    /// Whether it has a dictionary that is encoded as a list, at any depth.
    let holdsListedPairs: Bool
    private let isPlainData: Bool
    /// Whether it is a collection whose order may differ from process to process.
    let isUnordered: Bool
    /// If a property is such a collection: the names of the others.
    let orderedProperties: Set<String>?
    /// Whether it has such a collection at any depth, and is itself neither an optional nor a collection.
    let mayWrapUnordered: Bool

    private static let known = Locked<[ObjectIdentifier: TypeShape]>([:])
    /// A generic type can contain ever new ones.
    private static let maximumTypeCount = 2000
    /// The structs of these modules are values, although they keep their contents in objects.
    private static let valueModules: Set<Substring> = [
        "Foundation", "FoundationEssentials", "FoundationInternationalization", "DequeModule", "OrderedCollections",
        "HashTreeCollections", "NIOCore", "Logging",
    ]

    static func of(_ type: Any.Type) -> TypeShape {
        if let shape = known.withLock({ $0[ObjectIdentifier(type)] }) { return shape }
        let shape = TypeShape(type)
        known.withLock { $0[ObjectIdentifier(type)] = shape }
        return shape
    }

    /// Whether a copy of a state can be encoded on another thread while the original changes.
    ///
    /// An object that is not coded, such as a listener, does no harm. That is known only for the state's own properties,
    /// and only if each coded field is one of them.
    package static func isIndependentCopy<State: Encodable>(_ state: State) -> Bool {
        guard of(State.self).holdsObjects else { return true }
        guard TypeField.Kind(of: State.self) == .structure, let coded = DigestEncoder.fieldNames(of: state) else {
            return false
        }
        let (objects, values) = (
            TypeField.all(of: State.self).filter { of($0.type).holdsObjects },
            TypeField.all(of: State.self).filter { !of($0.type).holdsObjects }
        )
        return coded.isSubset(of: values.map(\.name)) && !objects.contains { $0.type is any Encodable.Type }
    }

    /// Whether its values consist of numbers and texts alone, with no object, existential, closure or pointer at any depth.
    package static func isPlainData(_ type: Any.Type) -> Bool { of(type).isPlainData }

    private static func findsOnlyData(in root: Any.Type) -> Bool {
        func size<Value>(of _: Value.Type) -> Int { MemoryLayout<Value>.size }
        var waiting = [root]
        var seen = Set<ObjectIdentifier>()
        while seen.count < maximumTypeCount, let type = waiting.popLast() {
            guard seen.insert(ObjectIdentifier(type)).inserted else { continue }
            let module = String(reflecting: type).prefix { $0 != "." }
            switch TypeField.Kind(of: type) {
            case .structure where module == "Swift" || valueModules.contains(module):
                // Of the structs of these modules, only those that cannot be coded hide closures or pointers.
                let isCoded = type is any Decodable.Type || type is any Encodable.Type
                guard isCoded || type == Character.self || type is any StandardContainer.Type, type != AnyHashable.self
                else { return false }
                if type is any Sequence.Type { waiting += contents(of: type).map(\.type) }
            case .structure:
                let fields = TypeField.all(of: type)
                // A program can be built without the descriptions of its types.
                guard !fields.isEmpty || size(of: type) == 0 else { return false }
                waiting += fields.map(\.type)
            case .enumeration, .optional, .tuple: waiting += TypeField.all(of: type).map(\.type)
            default: return false
            }
        }
        return waiting.isEmpty
    }

    private init(_ root: Any.Type) {
        isPlainData = Self.findsOnlyData(in: root)
        var waiting = [root]
        var seen = Set<ObjectIdentifier>()
        var (signature, holdsObjects) = (UInt64(0), false)
        var orderSignature: UInt64 = 0
        var holdsListedPairs = false
        var unordered: [Any.Type] = []
        var owners: [ObjectIdentifier: [Any.Type]] = [:]
        while seen.count < Self.maximumTypeCount, let type = waiting.popLast() {
            guard seen.insert(ObjectIdentifier(type)).inserted else { continue }
            if Self.isUnordered(type) { unordered.append(type) }
            if (type as? any HashOrdered.Type)?.listsPairs == true { holdsListedPairs = true }
            if [.object, .existential, .constrainedExistential].contains(TypeField.Kind(of: type)) {
                holdsObjects = true
                guard type is any Encodable.Type else { continue }
            }
            let fields = Self.contents(of: type)
            for name in Self.namesDecidingOrder(among: fields) { orderSignature &+= StableHash.of(name) }
            for field in fields {
                signature = StableHash.mix(signature, StableHash.of(field.name))
                waiting.append(field.type)
                owners[ObjectIdentifier(field.type), default: []].append(type)
            }
        }
        self.signature = signature
        self.orderSignature = orderSignature &+ Self.signature(ofWrappersOf: unordered, owners: owners)
        self.holdsListedPairs = holdsListedPairs
        self.holdsObjects = holdsObjects || !waiting.isEmpty
        isUnordered = Self.isUnordered(root)
        mayWrapUnordered = !unordered.isEmpty && Self.mayWrap(root)
        let properties = [.structure, .object].contains(TypeField.Kind(of: root)) ? TypeField.all(of: root) : []
        let ordered = properties.filter { !Self.isUnordered($0.type) }
        orderedProperties = ordered.count == properties.count ? nil : Set(ordered.map(\.name))
    }

    static func contents(of type: Any.Type) -> [TypeField] {
        func element<Elements: Sequence>(_: Elements.Type) -> Any.Type { Elements.Element.self }
        guard TypeField.Kind(of: type) == .structure else { return TypeField.all(of: type) }
        if type == String.self || type == Character.self { return [] }
        let module = String(reflecting: type).prefix { $0 != "." }
        if module == "Swift" || valueModules.contains(module), let sequence = type as? any Sequence.Type {
            return [TypeField(name: "", type: element(sequence))]
        }
        return valueModules.contains(module) ? [] : TypeField.all(of: type)
    }

    private static func namesDecidingOrder(among fields: [TypeField]) -> [String] {
        guard fields.contains(where: { isUnordered($0.type) }) else { return [] }
        return fields.filter { !isUnordered($0.type) && !isSingleValue($0.type) }.map(\.name)
    }

    private static func mayWrap(_ type: Any.Type) -> Bool {
        TypeField.Kind(of: type) != .optional && !(type is any Collection.Type)
    }

    /// A set at any depth decides whether the order of a list counts that a type encodes in its own place. So a release that
    /// adds one may change the digest, even if the set is nil.
    private static func signature(ofWrappersOf unordered: [Any.Type], owners: [ObjectIdentifier: [Any.Type]]) -> UInt64
    {
        var waiting = unordered
        var seen = Set<ObjectIdentifier>()
        var signature: UInt64 = 0
        while let type = waiting.popLast() {
            guard seen.insert(ObjectIdentifier(type)).inserted else { continue }
            waiting += owners[ObjectIdentifier(type)] ?? []
            let fields = mayWrap(type) ? contents(of: type) : []
            // The others count through `namesDecidingOrder`.
            guard !fields.contains(where: { isUnordered($0.type) }) else { continue }
            for field in fields where !isSingleValue(field.type) { signature &+= ~StableHash.of(field.name) }
        }
        return signature
    }

    private static func isSingleValue(_ type: Any.Type) -> Bool {
        if TypeField.Kind(of: type) == .optional {
            return TypeField.all(of: type).allSatisfy { isSingleValue($0.type) }
        }
        // A case without a value has the type `Void`.
        if type == Void.self || type == Bool.self || type == String.self || type is any Numeric.Type { return true }
        let name = String(reflecting: type).split(separator: ".")
        return name.count == 2 && valueModules.contains(name[0]) && ["Date", "UUID"].contains(name[1])
    }

    private static func isUnordered(_ type: Any.Type) -> Bool {
        if TypeField.Kind(of: type) == .optional { return TypeField.all(of: type).contains { isUnordered($0.type) } }
        return type is any Collection.Type && !(type is any BidirectionalCollection.Type)
    }
}
