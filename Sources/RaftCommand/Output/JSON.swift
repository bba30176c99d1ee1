internal import FoundationEssentials
internal import Raft

/// A JSON document to print. Fields keep their order, and nulls are written.
indirect enum JSON: Hashable {
    case null
    case bool(Bool)
    case number(UInt64)
    case string(String)
    case array([JSON])
    case object([Field])

    struct Field: Hashable {
        let name: String
        let value: JSON
        init(_ name: String, _ value: JSON) {
            self.name = name
            self.value = value
        }
    }

    /// A number, or null for nil.
    static func number(_ value: UInt64?) -> JSON { value.map { JSON.number($0) } ?? .null }
    static func string(_ value: String?) -> JSON { value.map { JSON.string($0) } ?? .null }

    /// A field called `name` with the bytes as text or, if they are not UTF-8, a field called `nameBase64`.
    static func bytes(_ name: String, _ bytes: [UInt8]) -> Field {
        if let text = String(validating: bytes, as: UTF8.self) { return Field(name, .string(text)) }
        return Field("\(name)Base64", .string(base64(bytes)))
    }

    var text: String {
        switch self {
        case .null: "null"
        case .bool(let value): value ? "true" : "false"
        case .number(let value): "\(value)"
        case .string(let value): Self.quoted(value)
        case .array(let values): "[\(values.map(\.text).joined(separator: ","))]"
        case .object(let fields):
            "{\(fields.map { "\(Self.quoted($0.name)):\($0.value.text)" }.joined(separator: ","))}"
        }
    }

    private static func quoted(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            case "\n": result += "\\n"
            case "\r": result += "\\r"
            case "\t": result += "\\t"
            case _ where !(0x20..<0x7F).contains(scalar.value) && MemberText.isControl(scalar):
                let hex = String(scalar.value, radix: 16)
                result += "\\u" + String(repeating: "0", count: 4 - hex.count) + hex
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result + "\""
    }

    static func base64(_ bytes: [UInt8]) -> String { Data(bytes).base64EncodedString() }
}
