internal import Raft

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A JSON document to print. Fields keep their order, and nulls are written.
package indirect enum JSON: Hashable {
    case null
    case bool(Bool)
    case number(UInt64)
    case string(String)
    case array([JSON])
    case object([Field])
    /// Text that is JSON already.
    case verbatim(String)

    package struct Field: Hashable {
        let name: String
        let value: JSON
        package init(_ name: String, _ value: JSON) {
            self.name = name
            self.value = value
        }
    }

    /// A number, or null for nil.
    package static func number(_ value: UInt64?) -> JSON { value.map { JSON.number($0) } ?? .null }
    package static func string(_ value: String?) -> JSON { value.map { JSON.string($0) } ?? .null }

    /// A field called `name` with the bytes as text or, if they are not UTF-8, a field called `nameBase64`.
    package static func bytes(_ name: String, _ bytes: [UInt8]) -> Field {
        if let text = String(validating: bytes, as: UTF8.self) { return Field(name, .string(text)) }
        return Field("\(name)Base64", .string(base64(bytes)))
    }

    package var text: String {
        switch self {
        case .null: "null"
        case .verbatim(let text): text
        case .bool(let value): value ? "true" : "false"
        case .number(let value): "\(value)"
        case .string(let value): JSONText.quoted(value)
        case .array(let values): "[\(values.map(\.text).joined(separator: ","))]"
        case .object(let fields):
            "{\(fields.map { "\(JSONText.quoted($0.name)):\($0.value.text)" }.joined(separator: ","))}"
        }
    }

    package static func base64(_ bytes: [UInt8]) -> String { Data(bytes).base64EncodedString() }
}
