import Foundation
import Testing

/// The standard output and the exit code of a line of a script.
///
/// A later version must print the same, except that objects in JSON may gain fields.
struct CommandOutput {
    enum Comparison: String {
        case exact
        /// For an output that depends on the leader, the time or the ports. JSON must have the same fields with the same
        /// types. Text must have the same words, but for its numbers.
        case shape
    }

    var command: String
    var comparison: Comparison
    var code: Int32
    var text: String

    var transcript: String { "=== exit \(code), \(comparison): \(command)\n\(text)\n" }

    static func all(in transcript: String) throws -> [CommandOutput] {
        try transcript.components(separatedBy: "=== ").dropFirst().map { part in
            let match = try #require(part.wholeMatch(of: /exit (\d+), (\w+): (.+)\n((?s:.*))\n/), "\(part)")
            return CommandOutput(
                command: String(match.3), comparison: try #require(Comparison(rawValue: String(match.2))),
                code: try #require(Int32(match.1)), text: String(match.4))
        }
    }

    /// Whether a script that was written for this output can read the later one.
    func isKept(by later: CommandOutput) -> Bool {
        let lines = text.components(separatedBy: "\n")
        let laterLines = later.text.components(separatedBy: "\n")
        return code == later.code && lines.elementsEqual(laterLines, by: isKept(line:by:))
    }

    private func isKept(line: String, by later: String) -> Bool {
        if let value = JSONValue(line), let laterValue = JSONValue(later) { return isKept(value, by: laterValue) }
        if comparison == .exact { return line == later }
        func words(_ line: String) -> [Substring] { line.replacing(/\d+/, with: "0").split(separator: " ") }
        return words(line) == words(later)
    }

    private func isKept(_ value: JSONValue, by later: JSONValue) -> Bool {
        switch (value, later, comparison) {
        case (.object(let fields), .object(let laterFields), _):
            fields.allSatisfy { name, field in laterFields[name].map { isKept(field, by: $0) } ?? false }
        case (.array(let items), .array(let laterItems), .exact):
            items.elementsEqual(laterItems, by: isKept(_:by:))
        case (.array(let items), .array(let laterItems), .shape):
            items.allSatisfy { item in laterItems.contains { isKept(item, by: $0) } }
        case (.number, .number, .shape), (.string, .string, .shape), (.bool, .bool, .shape), (.null, _, .shape):
            true
        default:
            value == later
        }
    }
}

private enum JSONValue: Decodable, Equatable {
    case null
    case bool(Bool)
    case number(Decimal)
    case string(String)
    case array([JSONValue])
    case object([String: JSONValue])

    /// Nil unless the line is an object or an array. A shell reads a single value as text.
    init?(_ line: String) {
        guard line.hasPrefix("{") || line.hasPrefix("["),
            let value = try? JSONDecoder().decode(Self.self, from: Data(line.utf8))
        else { return nil }
        self = value
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let value = try? container.decode(Bool.self) {
            self = .bool(value)
        } else if let value = try? container.decode(Decimal.self) {
            self = .number(value)
        } else if let value = try? container.decode(String.self) {
            self = .string(value)
        } else if let items = try? container.decode([JSONValue].self) {
            self = .array(items)
        } else {
            self = .object(try container.decode([String: JSONValue].self))
        }
    }
}
