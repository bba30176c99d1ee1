/// A type as 0.5.0 has recorded it: its properties and cases by their names in Swift, whether they are stored or not.
///
/// It has neither keys nor raw values, so only what is certain without them counts as an obstacle.
struct ReflectedShape: Codable, Equatable, Sendable {
    private struct Node: Codable, Equatable {
        /// The name of a ``StoredShape/Form``, or `other`.
        var form: String
        /// Positions in ``nodes``, by name. Elements have the empty name.
        var parts: [String: Int]
    }

    /// The type itself comes first.
    private var nodes: [Node]

    /// Why a later type cannot read all that was written with this shape.
    ///
    /// - Parameter mayBeEarlier: whether the type may be that of an earlier release, which lacks what this shape has gained.
    func obstacles(for type: Any.Type, mayBeEarlier: Bool, _ probe: DecoderProbe) -> [String] {
        var comparison = Comparison(nodes: nodes, mayBeEarlier: mayBeEarlier, probe: probe)
        return comparison.obstacles(0, Subject(type: type), at: "", depth: 0)
    }

    private struct Comparison {
        let nodes: [Node]
        let mayBeEarlier: Bool
        let probe: DecoderProbe
        var seen: [Int: Set<Subject>] = [:]

        private func form(at position: Int) -> StoredShape.Form {
            nodes.indices.contains(position) ? StoredShape.Form(rawValue: nodes[position].form) ?? .unknown : .unknown
        }

        mutating func obstacles(_ position: Int, _ new: Subject, at path: String, depth: Int) -> [String] {
            let old = form(at: position)
            guard old != .unknown, depth < 64, seen[position, default: []].insert(new).inserted else { return [] }
            let place = path.isEmpty ? "its value" : path
            if let content = new.parts[""], old == new.form || new.form == .optional {
                let inner = old == new.form ? nodes[position].parts[""] : position
                return obstacles(inner ?? -1, content, at: new.form == .optional ? path : path + "[]", depth: depth + 1)
            }
            if old == new.form { return obstacles(among: nodes[position].parts, new, at: path, depth: depth) }
            // These may have a coding of their own.
            guard Set([old, new.form]).isDisjoint(with: [.properties, .cases, .unknown]) else { return [] }
            return [
                old == .optional ? "\(place) is no longer optional" : "\(place) has changed from \(old) to \(new.form)"
            ]
        }

        private mutating func obstacles(among old: [String: Int], _ new: Subject, at path: String, depth: Int)
            -> [String]
        {
            guard let keys = new.keys(probe) else { return [] }
            let prefix = path.isEmpty ? "" : path + "."
            let parts = new.parts
            let removed = old.filter { name, _ in
                parts[name] == nil && !keys.contains { $0.stored == name || $0.name == name }
            }
            // A property with a key of its own may be one that had another name.
            let mayBeRenamed =
                !removed.isEmpty
                && keys.contains { old[$0.name] == nil && old[$0.stored] == nil && $0.name != $0.stored }
            var found: [String] = []
            for key in keys {
                guard let part = parts[key.name] else { continue }
                if let earlier = old[key.name] ?? old[key.stored] {
                    found += obstacles(earlier, part, at: prefix + key.stored, depth: depth + 1)
                } else if new.form == .properties, part.form != .optional, !mayBeRenamed {
                    found.append("\(prefix)\(key.stored) is new, and not optional")
                }
            }
            for (name, earlier) in removed.sorted(by: { $0.key < $1.key }) where !mayBeRenamed {
                if mayBeEarlier, new.form == .cases || form(at: earlier) == .optional { continue }
                found.append("\(prefix)\(name) is renamed or removed")
            }
            return found
        }
    }
}

/// A type, or the values of a case, as 0.5.0 would record it.
private struct Subject: Hashable {
    let type: Any.Type
    var isPayload = false

    static func == (a: Subject, b: Subject) -> Bool { a.type == b.type && a.isPayload == b.isPayload }
    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(type)) }

    var form: StoredShape.Form {
        if isPayload { return .properties }
        if let container = type as? any StandardContainer.Type {
            return container.keyType == nil ? container.storedForm : .dictionary
        }
        if let scalar = ShapeBuilder.scalar(type) { return scalar.form }
        guard type is any Decodable.Type, !ShapeBuilder.isOfLibrary(type) else { return .unknown }
        return TypeField.Kind(of: type) == .enumeration ? .cases : .properties
    }

    var parts: [String: Subject] {
        var parts: [String: Subject] = [:]
        if isPayload {
            for value in ShapeBuilder.values(inPayload: type) { parts[value.name] = Subject(type: value.type) }
        } else if let container = type as? any StandardContainer.Type {
            parts[""] = Subject(type: container.contentType)
        } else if form == .cases {
            for field in TypeField.all(of: type) { parts[field.name] = Subject(type: field.type, isPayload: true) }
        } else if form == .properties {
            for field in TypeField.all(of: type)
            where field.type is any Decodable.Type && field.name.first?.isLetter == true {
                parts[field.name] = Subject(type: field.type)
            }
        }
        return parts
    }

    /// Nil if it is not stored by keys that can be listed.
    func keys(_ probe: DecoderProbe) -> [EnumCase]? {
        if isPayload { return parts.keys.sorted().map { EnumCase(name: $0, stored: $0) } }
        guard case .keys(let keys) = probe.firstRequest(of: type) else { return nil }
        return keys.cases
    }
}
