import Foundation

/// Checks objects of Kubernetes against `kubernetes-schema.json`: every field must exist and have a value of its type.
struct ObjectSchema {
    private let definitions: [String: Any]

    init(_ file: URL) throws {
        let file = try JSONSerialization.jsonObject(with: Data(contentsOf: file)) as? [String: Any]
        definitions = file?["$defs"] as? [String: Any] ?? [:]
    }

    /// Returns what is wrong with an object.
    func mistakes(_ object: YAML) -> [String] {
        let kind = object["kind"].string ?? ""
        guard let schema = definitions[kind] as? [String: Any] else { return ["the schema has no kind \"\(kind)\""] }
        return mistakes(object, schema, kind)
    }

    private func mistakes(_ value: YAML, _ schema: [String: Any], _ place: String) -> [String] {
        if let reference = schema["$ref"] as? String {
            let name = reference.split(separator: "/").last.map(String.init) ?? ""
            guard let target = definitions[name] as? [String: Any] else { return ["\(place): no definition \(name)"] }
            return mistakes(value, target, place)
        }
        if let choices = schema["oneOf"] as? [[String: Any]] {
            return choices.contains { mistakes(value, $0, place).isEmpty } ? [] : ["\(place): \(value) is not allowed"]
        }
        let types = schema["type"] as? [String] ?? (schema["type"] as? String).map { [$0] } ?? []
        guard types.isEmpty || types.contains(where: { value.isOf(type: $0) }) else {
            return ["\(place): \(value) is no \(types.joined(separator: " or "))"]
        }
        if let allowed = schema["enum"] as? [String], !allowed.contains(value.string ?? "") {
            return ["\(place): \(value) is none of \(allowed)"]
        }
        switch value {
        case .list(let elements):
            guard let schema = schema["items"] as? [String: Any] else { return [] }
            return elements.enumerated().flatMap { mistakes($0.element, schema, "\(place)[\($0.offset)]") }
        case .map(let entries):
            let known = schema["properties"] as? [String: Any] ?? [:]
            let missing = (schema["required"] as? [String] ?? []).filter { entries[$0] == nil }
            return missing.map { "\(place): \($0) is missing" }
                + entries.flatMap { key, value -> [String] in
                    if let schema = (known[key] ?? schema["additionalProperties"]) as? [String: Any] {
                        return mistakes(value, schema, "\(place).\(key)")
                    }
                    return schema["additionalProperties"] as? Bool == false
                        ? ["\(place): there is no field \(key)"] : []
                }
        default: return []
        }
    }
}

extension YAML {
    fileprivate func isOf(type: String) -> Bool {
        switch self {
        case .null: false
        case .bool: type == "boolean"
        case .integer: type == "integer" || type == "number"
        case .string: type == "string"
        case .list: type == "array"
        case .map: type == "object"
        }
    }
}
