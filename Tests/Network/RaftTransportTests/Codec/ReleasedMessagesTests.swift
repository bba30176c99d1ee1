import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftTransport

/// `Tests/Data/Compatibility/Protos` has the schemas of the last release, and messages between members that the first one encoded.
@Suite("Messages of the releases")
struct ReleasedMessagesTests {
    private static func lines(of path: String) throws -> [Substring] {
        try String(contentsOf: Repository.file(path), encoding: .utf8).split(separator: "\n")
    }

    /// Each field and each constant, together with the message or enumeration that it belongs to.
    private static func fields(of path: String) throws -> Set<String> {
        var owner = ""
        var fields: Set<String> = []
        for line in try lines(of: path) {
            if let other = line.wholeMatch(of: /import public "(.+)";/) {
                fields.formUnion(try Self.fields(of: "Protos/\(other.1)"))
            }
            if let start = line.prefixMatch(of: /(?:message|enum) (\w+)/) { owner = String(start.1) }
            if let field = line.prefixMatch(of: #/ +([^/;]+ = \d+)/#) { fields.insert("\(owner): \(field.1)") }
        }
        return fields
    }

    @Test(
        "Every field keeps its name, type and number",
        arguments: ["admin", "calls", "client", "etcd", "host", "raft", "storage"])
    func schema(name: String) throws {
        let released = try Self.fields(of: "Tests/Data/Compatibility/Protos/\(name).proto")
        #expect(!released.isEmpty)
        #expect(released.subtracting(try Self.fields(of: "Protos/\(name).proto")).isEmpty)
    }

    @Test("Messages between members are read, and written with the same bytes")
    func bytes() throws {
        let lines = try Self.lines(of: "Tests/Data/Compatibility/Protos/messages.txt")
        #expect(lines.count == 15)
        for line in lines {
            let words = line.split(separator: " ")
            let digits = Array(words[1])
            let bytes = stride(from: 0, to: digits.count, by: 2).compactMap {
                UInt8(String(digits[$0..<($0 + 2)]), radix: 16)
            }
            switch words[0] {
            case "request": #expect(PeerCodec.encode(try PeerCodec.decodeRequest(bytes)) == bytes, "\(line)")
            case "reply": #expect(PeerCodec.encode(try PeerCodec.decodeReply(bytes)) == bytes, "\(line)")
            default:
                let hello = try PeerCodec.decodeHello(bytes)
                #expect(hello.cluster == "dev" && hello.node == 2 && hello.configuration == LogID(term: 1, index: 20))
                #expect(hello.versions == SupportedVersions(cluster: .first, application: 0) && hello.history == nil)
            }
        }
    }
}
