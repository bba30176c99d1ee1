import Testing

@testable import Raft

/// Reads its field only when it is asked for it.
private struct Lazy: Codable {
    private enum CodingKeys: CodingKey { case text }
    private let read: () throws -> String

    var text: String { get throws { try read() } }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        read = { try container.decode(String.self, forKey: .text) }
    }

    func encode(to encoder: any Encoder) throws { try Plain(text: text).encode(to: encoder) }
}

private struct Plain: Codable, Equatable {
    var text: String
}

/// Plain data itself, but it reads through values that keep their containers.
private struct Resolved: Codable {
    var texts: [String] = []

    init(from decoder: any Decoder) throws {
        var elements = try decoder.unkeyedContainer()
        var kept: [Lazy] = []
        while !elements.isAtEnd {
            kept.append(try elements.decode(Lazy.self))
            texts.append(try elements.decode(Plain.self).text)
        }
        texts += try kept.map { try $0.text }
    }
}

private struct Wider: Codable {
    var text = "a"
    var extra = 1
}

@Suite("Coders that serve one value after another")
struct CoderReuseTests {
    private func bytes(_ texts: [String]) throws -> [UInt8] { try CodedValue.message(texts.map(Plain.init)) }

    private func decode<Value: Codable>(_ type: Value.Type, _ bytes: [UInt8]) throws -> Value {
        try CodedValue.message(type, from: bytes, isStrict: true)
    }

    @Test("Only types without room for a coder are plain data")
    func plainData() {
        let plain: [Any.Type] = [Plain.self, [Plain].self, [String: Plain?].self, Set<Int>.self, Range<Int>.self]
        let others: [Any.Type] = [Lazy.self, [Lazy].self, [Int: Lazy?].self, AnyHashable.self, (Int, any Decoder).self]
        #expect(plain.allSatisfy { TypeForm(of: $0).isPlainData } && !others.contains { TypeForm(of: $0).isPlainData })
    }

    @Test("A value that keeps its container still reads its own bytes after other values were decoded")
    func keptContainer() throws {
        let kept = try decode([Lazy].self, bytes(["a", "b"]))
        #expect(try decode([Plain].self, bytes(["c", "d"])).map(\.text) == ["c", "d"])
        _ = try decode([Lazy].self, bytes(["e", "f"]))
        #expect(try kept.map { try $0.text } == ["a", "b"])
    }

    @Test("A container that is kept while its neighbours are decoded reads its own value", arguments: [2, 100])
    func keptForAWhile(count: Int) throws {
        let texts = (0..<count).flatMap { ["kept \($0)", "plain \($0)"] }
        let expected = (0..<count).map { "plain \($0)" } + (0..<count).map { "kept \($0)" }
        #expect(try decode(Resolved.self, bytes(texts)).texts == expected)
    }

    @Test("An unknown field is refused each time, also between values that are accepted")
    func unknownField() throws {
        for _ in 0..<3 {
            #expect(try decode(Plain.self, CodedValue.message(Plain(text: "a"))).text == "a")
            #expect(try decode(Wider.self, CodedValue.message(Wider())).extra == 1)
            #expect(throws: (any Error).self) { try decode(Plain.self, CodedValue.message(Wider())) }
        }
    }
}
