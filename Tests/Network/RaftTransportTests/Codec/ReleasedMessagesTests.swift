import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftTransport

/// `Tests/Data/Compatibility/Protos` has the schemas of the last release.
@Suite("Messages of the releases")
struct ReleasedMessagesTests {
    private static func lines(of path: String) throws -> [Substring] {
        try String(contentsOf: Repository.file(path), encoding: .utf8).split(separator: "\n")
    }

    /// Each field, constant and reserved number, together with the message or enumeration that it belongs to.
    private static func fields(of path: String) throws -> Set<String> {
        var owner = ""
        var fields: Set<String> = []
        for line in try lines(of: path) {
            if let other = line.wholeMatch(of: /import public "(.+)";/) {
                fields.formUnion(try Self.fields(of: "Protos/\(other.1)"))
            }
            if let start = line.prefixMatch(of: /(?:message|enum) (\w+)/) { owner = String(start.1) }
            if let field = line.prefixMatch(of: #/ +([^/;]+ = \d+)/#) { fields.insert("\(owner): \(field.1)") }
            for number in line.wholeMatch(of: #/ +reserved ([\d, ]+);/#)?.1.split(separator: ", ") ?? [] {
                fields.insert("\(owner): reserved \(number)")
            }
        }
        return fields
    }

    @Test(
        "Every field keeps its name, type and number, unless that number is reserved",
        arguments: ["admin", "calls", "client", "etcd", "host", "raft", "storage"])
    func schema(name: String) throws {
        let released = try Self.fields(of: "Tests/Data/Compatibility/Protos/\(name).proto")
        #expect(!released.isEmpty)
        let current = try Self.fields(of: "Protos/\(name).proto")
        let missing = released.subtracting(current).filter { field in
            let owner = field.prefix { $0 != ":" }
            let number = field.split(separator: " ").last ?? ""
            // A whole message may go, once no method uses it.
            return current.contains { $0.hasPrefix("\(owner):") } && !current.contains("\(owner): reserved \(number)")
        }
        #expect(missing.isEmpty)
    }
}
