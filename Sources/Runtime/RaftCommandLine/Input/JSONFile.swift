internal import Raft
internal import RaftTransport

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Decodes a JSON file that people edit, and says where it is wrong.
package enum JSONFile {
    package struct Problem: Error {
        package let reason: String
    }

    package static func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws(Problem) -> Value {
        guard let text = SavedText.text(bytes) else { throw Problem(reason: "it is not UTF-8; save it as that") }
        do { return try JSONDecoder().decode(type, from: Data(text.utf8)) } catch {
            throw Problem(reason: reason(error, in: text))
        }
    }

    private static func reason(_ error: any Error, in text: String) -> String {
        guard let error = error as? DecodingError else { return "\(error)" }
        switch error {
        case .keyNotFound(let key, let context): return "\(name(context.codingPath + [key])) is missing"
        case .typeMismatch(_, let context), .valueNotFound(_, let context):
            return "\(name(context.codingPath)) has the wrong type"
        case .dataCorrupted(let context) where !context.codingPath.isEmpty:
            return "\(name(context.codingPath)) is wrong: \(context.debugDescription)"
        default:
            // Foundation names no place.
            let place = CodedValue.lineOfFault(inJSON: text).map { " near line \($0)" } ?? ""
            return "it is not JSON; check its commas, quotes and brackets\(place)"
        }
    }

    private static func name(_ path: [any CodingKey]) -> String {
        let steps = path.map { key in key.intValue.map { "\($0)" } ?? key.stringValue }
        return "\"\(steps.joined(separator: "."))\""
    }
}
