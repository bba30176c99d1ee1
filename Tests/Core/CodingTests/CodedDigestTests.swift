import Foundation
import Testing

@testable import Raft

@Suite("The digest of a Codable value")
struct CodedDigestTests {
    private struct Point: Codable, Hashable { var x: Int, y: Int }
    private enum Step: Codable {
        case wait
        case move(Point, by: Double)
    }
    private struct State: Codable {
        var tags: Set<String>? = Set((0..<30).map { "tag \($0)" })
        var owners = Dictionary(uniqueKeysWithValues: (0..<30).map { (Point(x: $0, y: 0), Set(0...$0)) })
        var steps: [Step] = [.wait, .move(Point(x: 1, y: 2), by: -.nan)]
        var notes: [String: Int?] = [:]
        var photo = Data(repeating: 7, count: 9)
        var nothing: Int?? = .some(nil)
    }

    private func digest(_ value: some Encodable) throws -> UInt64 { try CodedDigest(of: value).value }

    @Test("It survives a snapshot, and does not depend on the order of sets and dictionaries")
    func sameState() throws {
        var restored = try CodedValue.state(State.self, from: CodedValue.state(State()))
        restored.tags?.reserveCapacity(1000)
        restored.owners.reserveCapacity(1000)
        #expect(try digest(restored) == digest(State()))
    }

    @Test("It does not depend on the order of a set inside several wrappers")
    func wrappedSets() throws {
        struct Wrapper<Value: Codable & Hashable>: Codable, Hashable {
            var value: Value

            init(_ value: Value) { self.value = value }
            init(from decoder: any Decoder) throws { value = try Value(from: decoder) }
            func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
        }
        let numbers = Set(0..<100)
        var reordered = numbers
        reordered.reserveCapacity(10_000)
        try #require(Array(numbers) != Array(reordered))
        #expect(try digest(Wrapper(Wrapper(numbers))) == digest(Wrapper(Wrapper(reordered))))
    }

    @Test("It is the same in every process and release of one format")
    func pinned() throws { #expect(try [CodedDigest.format, digest(State())] == [2, 17_152_476_799_123_073_880]) }

    @Test("A type that writes its set as a list by hand has one digest")
    func codedByHand() throws {
        struct Tags: Encodable {
            enum CodingKeys: CodingKey { case all }
            var all = Set(0..<50)
            let way: Int
            func encode(to encoder: any Encoder) throws {
                if way == 0 { return try all.encode(to: encoder) }
                if way == 1 {
                    var container = encoder.singleValueContainer()
                    return try container.encode(Array(all))
                }
                var container = encoder.container(keyedBy: CodingKeys.self)
                try container.encode(Array(all), forKey: .all)
            }
        }
        for way in 0...2 {
            var other = Tags(way: way)
            other.all.reserveCapacity(1000)
            #expect(try digest(other) == digest(Tags(way: way)))
            other.all.remove(3)
            #expect(try digest(other) != digest(Tags(way: way)))
        }
    }

    @Test("Each change is found, and its field is named")
    func differences() throws {
        let changes: [(String, (inout State) -> Void)] = [
            (".tags[\"tag 3\"]", { $0.tags?.remove("tag 3") }),
            (".tags", { $0.tags = nil }),
            (
                ".owners[(x: 0, y: 0)][1]",
                { ($0.owners[Point(x: 0, y: 0)], $0.owners[Point(x: 1, y: 0)]) = ([0, 1], [0]) }
            ),
            (".steps[0].move", { $0.steps.reverse() }),
            (".steps[1].move._0.x", { $0.steps[1] = .move(Point(x: 2, y: 1), by: .nan) }),
            (".notes[\"a\"]", { $0.notes["a"] = .some(nil) }),
            (".photo[0]", { $0.photo[0] = 0 }),
        ]
        let original = try CodedDigest(of: State(), keepsParts: true)
        for (path, change) in changes {
            var state = State()
            change(&state)
            #expect(try CodedDigest(of: state, keepsParts: true).firstDifference(from: original)?.path == path)
        }
    }

    @Test("Hashing ends at its limit, even for objects that refer to each other")
    func bounded() {
        final class Ring: Encodable { var next: [Ring] = [] }
        let ring = Ring()
        ring.next = [ring, ring]
        defer { ring.next = [] }
        #expect(throws: CodedDigest.TooCostly.self) { try CodedDigest(of: ring) { $0 < 1000 } }
    }

    @Test("Another version, or a new field anywhere, gives another scope")
    func scopes() {
        struct Wider: Codable { var x: Int, y: Int, z = 0 }
        func scope<Value: Codable & Sendable>(_ value: [String: Value], _ version: UInt32 = 0) -> UInt32? {
            CodedState.of(Holder(value: value))?.scope(applicationVersion: version)
        }
        let first = scope([String: Point]())
        #expect(first == scope(["a": Point(x: 1, y: 2)]))
        #expect(first != scope([String: Point](), 1) && first != scope([String: Wider]()))
    }
}
