/// Finds the ``StoredShape`` of a type.
///
/// A ``DecoderProbe`` tells whether a type is stored by keys, as a list or as another type. The type under a key is that of
/// the property with the key's name in Swift, as in a synthesized conformance.
struct ShapeBuilder {
    private typealias Node = StoredShape.Node

    /// A generic type can contain ever new ones.
    private static let maximumNodeCount = 2000
    private static let maximumDepth = 40

    private let probe: DecoderProbe
    private var shape = StoredShape()
    private var positions: [ObjectIdentifier: Int] = [:]
    private var depth = 0

    static func shape(of type: Any.Type, _ probe: DecoderProbe) -> StoredShape {
        var builder = ShapeBuilder(probe: probe)
        _ = builder.position(of: type)
        return builder.shape
    }

    static func shape(ofOutput type: Any.Type, _ probe: DecoderProbe) -> StoredShape {
        var builder = ShapeBuilder(probe: probe)
        _ = builder.position(of: OutputForm(of: type))
        return builder.shape
    }

    private mutating func position(of output: OutputForm) -> Int {
        switch output {
        case .builtIn(let name): return append(Node(form: .library, typeName: name))
        case .coded(let type): return position(of: type)
        case .tagged(let name, let parts):
            let own = append(Node(form: .library, typeName: name))
            for (path, part) in parts.sorted(by: { $0.key < $1.key }) {
                let inner = position(of: part)
                shape.nodes[own].parts[path] = inner
            }
            return own
        }
    }

    private mutating func position(of type: Any.Type) -> Int {
        if let known = positions[ObjectIdentifier(type)] { return known }
        let position = append(Node(form: .unknown))
        positions[ObjectIdentifier(type)] = position
        let node = node(for: type)
        shape.nodes[position] = node
        return position
    }

    private mutating func append(_ node: Node) -> Int {
        shape.nodes.append(node)
        return shape.nodes.count - 1
    }

    private mutating func node(for type: Any.Type) -> Node {
        guard depth < Self.maximumDepth, shape.nodes.count < Self.maximumNodeCount else { return Node(form: .unknown) }
        depth += 1
        defer { depth -= 1 }
        guard type is any Decodable.Type || type is any StandardContainer.Type else { return node(forUncoded: type) }
        if let scalar = Self.scalar(type) { return scalar }
        if let container = type as? any StandardContainer.Type {
            let key = container.keyType.map { position(of: $0) }
            var node = Node(form: container.storedForm)
            node.parts[container.storedForm == .optional ? "" : "[]"] = position(of: container.contentType)
            node.parts[StoredShape.keys] = key
            return node
        }
        let request = probe.firstRequest(of: type)
        if Self.isOfLibrary(type), request != .unknown { return node(forLibraryType: type, request) }
        if TypeField.Kind(of: type) == .enumeration { return node(forEnum: type, request) }
        if let wrapped = Self.wrappedType(of: type, request) {
            if probe.firstRequest(of: wrapped) == request { return node(for: wrapped) }
            if probe.hasMissed(wrapped) { return Node(form: .unknown) }
        }
        switch request {
        case .nothing: return Node(form: .properties)
        case .keys(let keys):
            var node = node(forProperties: TypeField.all(of: type).map { ($0.name, $0.type) }, keys)
            if let base = (type as? AnyClass).flatMap(Self.superclass) {
                node.parts[".super"] = position(of: base)
            }
            return node
        case .list: return list(type) ?? Node(form: .list)
        case .value(let stored): return node(for: stored)
        case .whetherNil, .unknown: return Node(form: .unknown)
        }
    }

    static func superclass(of type: AnyClass) -> AnyClass? { _getSuperclass(type) }

    /// Nil unless the type is a Boolean, a number or text.
    static func scalar(_ type: Any.Type) -> StoredShape.Node? {
        if type == Bool.self { return Node(form: .flag) }
        if type == String.self { return Node(form: .text) }
        if type == Float.self { return Node(form: .float) }
        if type == Double.self { return Node(form: .number, typeName: "Double") }
        guard let integer = type as? any FixedWidthInteger.Type else { return nil }
        let bitCount = integer.bitWidth - (integer.isSigned ? 1 : 0)
        return Node(form: .integer, typeName: "\(type)", range: .init(isSigned: integer.isSigned, bitCount: bitCount))
    }

    /// The properties of these types are private, and differ between systems.
    static func isOfLibrary(_ type: Any.Type) -> Bool {
        let module = String(reflecting: type).prefix { $0 != "." }
        return ["Swift", "Foundation", "FoundationEssentials", "FoundationInternationalization", "__C"].contains(module)
    }

    private mutating func node(forLibraryType type: Any.Type, _ request: FirstRequest) -> Node {
        let name = String("\(type)".prefix { $0 != "<" })
        // It counts from 2001, so no other number can stand for it.
        if name == "Date" { return Node(form: .number, typeName: name) }
        if case .value(let stored) = request, name != "UUID" { return node(for: stored) }
        if request == .list, let list = list(type) { return list }
        return Node(form: .library, typeName: name == "NSDecimal" ? "Decimal" : name)
    }

    /// Nil unless the type is a sequence.
    private mutating func list(_ type: Any.Type) -> Node? {
        func element<Elements: Sequence>(of _: Elements.Type) -> Any.Type { Elements.Element.self }
        guard let sequence = type as? any Sequence.Type else { return nil }
        return Node(form: .list, parts: ["[]": position(of: element(of: sequence))])
    }

    /// The type of the property to which the type may pass its decoder; nil if it is no wrapper.
    private static func wrappedType(of type: Any.Type, _ request: FirstRequest) -> Any.Type? {
        let properties = TypeField.all(of: type)
        let wrapped = properties.count == 1 ? properties.first : properties.first { $0.name == "wrappedValue" }
        return request == .nothing || request == .unknown ? nil : wrapped?.type
    }

    private mutating func node(forProperties properties: [(name: String, type: Any.Type)], _ keys: FirstRequest.Keys)
        -> Node
    {
        guard let keys = keys.cases else { return Node(form: .unknown) }
        var node = Node(form: .properties)
        for key in keys {
            // A property wrapper has the name of its property with an underscore.
            let property = properties.first { $0.name == key.name } ?? properties.first { $0.name == "_" + key.name }
            node.fields[key.stored] = StoredShape.Field(
                name: key.name, node: property.map { position(of: $0.type) },
                isRequired: property.map { TypeField.Kind(of: $0.type) != .optional })
        }
        return node
    }

    // MARK: Enums

    private mutating func node(forEnum type: Any.Type, _ request: FirstRequest) -> Node {
        if case .value(let raw) = request, let values = cases(of: type, storedAs: raw) {
            return node(for: values, storedAs: raw)
        }
        if case .keys(let keys) = request, let node = node(forCasesOf: type, keys) { return node }
        // An enum with its own coding may try one form after another, but it nearly always stores the values of its cases.
        var node = Node(form: .unknown)
        for field in TypeField.all(of: type) {
            for value in Self.values(inPayload: field.type) {
                node.parts[".\(field.name).\(value.name)"] = position(of: value.type)
            }
        }
        return node
    }

    private static func rawType<Value: RawRepresentable>(of _: Value.Type) -> Any.Type { Value.RawValue.self }

    private func cases(of type: Any.Type, storedAs raw: Any.Type) -> [EnumCase]? {
        if let type = type as? any RawRepresentable.Type, Self.rawType(of: type) == raw {
            return EnumCase.all(ofRawValues: type)
        }
        guard let type = type as? any Encodable.Type else { return nil }
        return EnumCase.all(encodedBy: type, probe)
    }

    /// The coding of another type nearly always stores such an enum as its raw value.
    private mutating func node(forUncoded type: Any.Type) -> Node {
        guard let type = type as? any RawRepresentable.Type, let values = EnumCase.all(ofRawValues: type) else {
            return Node(form: .unknown)
        }
        return node(for: values, storedAs: Self.rawType(of: type))
    }

    private mutating func node(for values: [EnumCase], storedAs raw: Any.Type) -> Node {
        var node = Node(form: .rawValues, parts: ["": position(of: raw)])
        for value in values { node.fields[value.stored] = StoredShape.Field(name: value.name) }
        return node
    }

    /// Nil unless the enum is decoded as a synthesized conformance does it.
    private mutating func node(forCasesOf type: Any.Type, _ keys: FirstRequest.Keys) -> Node? {
        guard let keys = keys.cases else { return nil }
        let payloads = Dictionary(TypeField.all(of: type).map { ($0.name, $0.type) }) { first, _ in first }
        guard keys.allSatisfy({ payloads[$0.name] != nil }) else { return nil }
        var cases = Node(form: .cases)
        for key in keys {
            guard let payload = payloads[key.name],
                case .keys(let inner) = probe.firstRequest(of: type, inCase: key.stored)
            else { return nil }
            let values = node(forProperties: Self.values(inPayload: payload), inner)
            cases.fields[key.stored] = StoredShape.Field(name: key.name, node: append(values))
        }
        return cases
    }

    /// The associated values of a case, with the names of their synthesized keys.
    static func values(inPayload type: Any.Type) -> [(name: String, type: Any.Type)] {
        guard TypeField.Kind(of: type) == .tuple else { return [("_0", type)] }
        return TypeField.all(of: type).enumerated().map { position, field in
            (field.name.isEmpty || field.name.hasPrefix(".") ? "_\(position)" : field.name, field.type)
        }
    }
}
