internal import Raft

/// The properties and cases of a type and of the types in it, for a later release to compare its own with.
///
/// It is taken by reflection, and runs none of the program's code. Only a difference makes it ask the later type whether it
/// stores that property at all.
struct StoredShape: Codable, Equatable, Sendable {
    enum Form: String, Codable {
        case flag, integer, float, number, text, list, set, dictionary, optional, properties, cases, other

        /// The others may have a coding of their own.
        var isCertain: Bool { self != .properties && self != .cases && self != .other }
    }

    struct Node: Codable, Equatable {
        var form: Form
        /// Positions in ``nodes``, by name. Elements have the empty name.
        var parts: [String: Int] = [:]
    }

    /// A generic type can contain ever new ones.
    private static let maximumNodeCount = 2000

    /// The type itself comes first.
    private var nodes: [Node] = []

    init(of type: Any.Type) {
        var (subjects, positions) = ([Subject(type)], [Subject(type): 0])
        while nodes.count < subjects.count {
            let (form, parts) = subjects.count < Self.maximumNodeCount ? subjects[nodes.count].contents : (.other, [])
            var node = Node(form: form)
            for (name, part) in parts {
                if positions[part] == nil {
                    positions[part] = subjects.count
                    subjects.append(part)
                }
                node.parts[name] = positions[part]
            }
            nodes.append(node)
        }
    }

    /// Why a later type cannot read all that was written with this shape.
    ///
    /// - Parameter mayBeEarlier: whether the type may be that of an earlier release, which lacks what this shape has gained.
    func obstacles(for type: Any.Type, mayBeEarlier: Bool) -> [String] {
        var comparison = Comparison(nodes: nodes, mayBeEarlier: mayBeEarlier)
        return comparison.obstacles(0, Subject(type), at: "", depth: 0)
    }

    private struct Comparison {
        let nodes: [Node]
        let mayBeEarlier: Bool
        var seen: [Int: Set<Subject>] = [:]

        mutating func obstacles(_ position: Int, _ new: Subject, at path: String, depth: Int) -> [String] {
            guard nodes.indices.contains(position), depth < 64, seen[position, default: []].insert(new).inserted
            else { return [] }
            let (old, (form, parts)) = (nodes[position], new.contents)
            let place = path.isEmpty ? "its value" : path
            if form == .optional, old.form != .optional {
                return parts.flatMap { obstacles(position, $0.subject, at: path, depth: depth + 1) }
            }
            guard form == old.form else {
                if old.form == .optional { return form.isCertain ? ["\(place) is no longer optional"] : [] }
                return form.isCertain && old.form.isCertain ? ["\(place) has changed from \(old.form) to \(form)"] : []
            }
            func inner(_ name: String) -> String {
                name.isEmpty ? path + (form == .optional ? "" : "[]") : path.isEmpty ? name : "\(path).\(name)"
            }
            var found: [(name: String, isRemoved: Bool, text: String)] = []
            for (name, part) in parts {
                if let earlier = old.parts[name] {
                    found += obstacles(earlier, part, at: inner(name), depth: depth + 1).map { (name, false, $0) }
                } else if form == .properties, part.contents.form != .optional {
                    found.append((name, false, "\(inner(name)) is new, and not optional"))
                }
            }
            for (name, earlier) in old.parts.sorted(by: { $0.key < $1.key })
            where !parts.contains(where: { $0.name == name }) && nodes.indices.contains(earlier) {
                if mayBeEarlier, form == .cases || nodes[earlier].form == .optional { continue }
                found.append((name, true, "\(inner(name)) is renamed or removed"))
            }
            guard !found.isEmpty, !form.isCertain, !new.isPayload else { return found.map(\.text) }
            guard let keys = KeyProbe.keys(of: new.type) else { return [] }
            return found.filter { (keys.init(stringValue: $0.name) == nil) == $0.isRemoved }.map(\.text)
        }
    }
}

/// A type, or the values of a case.
private struct Subject: Hashable {
    let type: Any.Type
    let isPayload: Bool

    init(_ type: Any.Type, isPayload: Bool = false) { (self.type, self.isPayload) = (type, isPayload) }

    static func == (a: Subject, b: Subject) -> Bool { a.type == b.type && a.isPayload == b.isPayload }
    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(type)) }

    var contents: (form: StoredShape.Form, parts: [(name: String, subject: Subject)]) {
        let kind = TypeField.Kind(of: type)
        if isPayload {
            guard kind == .tuple else { return (.properties, [("_0", Subject(type))]) }
            let values = TypeField.all(of: type).enumerated().map { position, field in
                (field.name.isEmpty || field.name.hasPrefix(".") ? "_\(position)" : field.name, Subject(field.type))
            }
            return (.properties, values)
        }
        if let container = type as? any Container.Type { return (container.form, [("", Subject(container.content))]) }
        if type == Bool.self { return (.flag, []) }
        if type == String.self { return (.text, []) }
        if type is any BinaryInteger.Type { return (.integer, []) }
        if type == Float.self { return (.float, []) }
        if type is any BinaryFloatingPoint.Type { return (.number, []) }
        let name = _typeName(type)
        guard type is any Decodable.Type, !name.hasPrefix("Swift."), !name.hasPrefix("Foundation") else {
            return (.other, [])
        }
        let fields = TypeField.all(of: type)
        if kind == .enumeration { return (.cases, fields.map { ($0.name, Subject($0.type, isPayload: true)) }) }
        // Wrappers and lazy properties are stored under other names.
        let stored = fields.filter { $0.type is any Decodable.Type && $0.name.first?.isLetter == true }
        return (.properties, stored.map { ($0.name, Subject($0.type)) })
    }
}

private protocol Container {
    static var form: StoredShape.Form { get }
    static var content: Any.Type { get }
}

extension Optional: Container {
    fileprivate static var form: StoredShape.Form { .optional }
    fileprivate static var content: Any.Type { Wrapped.self }
}

extension Array: Container {
    fileprivate static var form: StoredShape.Form { .list }
    fileprivate static var content: Any.Type { Element.self }
}

extension Set: Container {
    fileprivate static var form: StoredShape.Form { .set }
    fileprivate static var content: Any.Type { Element.self }
}

extension Dictionary: Container {
    fileprivate static var form: StoredShape.Form { .dictionary }
    fileprivate static var content: Any.Type { Value.self }
}

/// A decoder that ends with the first request, and so learns the keys of a type without making up values.
private struct KeyProbe: Decoder {
    private struct Asked: Error {
        let keys: (any CodingKey.Type)?
    }

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    /// Nil if the type is not stored by keys.
    static func keys(of type: Any.Type) -> (any CodingKey.Type)? {
        do { _ = try (type as? any Decodable.Type)?.init(from: KeyProbe()) } catch { return (error as? Asked)?.keys }
        return nil
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        throw Asked(keys: type)
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw Asked(keys: nil) }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw Asked(keys: nil) }
}
