import RaftPlatform
import Testing

@testable import Raft

@Suite("Deep values on small stacks")
struct LargeStackTests {
    private final class Link: Codable {
        let next: Link?
        init(_ next: Link?) { self.next = next }
    }

    private static func survivesCoding(levels: Int, as kind: CBOR.Use, hasLargeStack: Bool) -> Bool {
        let chain = (1..<levels).reduce(Link(nil)) { next, _ in Link(next) }
        let count = try? withEnoughStack(for: kind, hasLargeStack: hasLargeStack) { depth in
            var bytes: [UInt8] = []
            try CBOREncoder.encode(chain, into: &bytes, refusesNaN: false, maximumDepth: depth)
            let copy = try CBORDecoder.decode(
                Link.self, from: bytes[...], maximumDepth: depth, isStrict: true)
            return Array(sequence(first: copy) { $0.next }).count
        }
        return count == levels
    }

    private static func outcomes(hasLargeStack: Bool) -> [Bool] {
        [31, 32, 33, 199, 200, 201, 202].map { survivesCoding(levels: $0, as: .command, hasLargeStack: hasLargeStack) }
            + [survivesCoding(levels: 300, as: .output, hasLargeStack: hasLargeStack)]
    }

    /// Optionals and collections take other paths through the coders than properties do.
    private final class Tree: Codable {
        var children: [Int: [Tree?]] = [:]
    }

    @Test("A state with the most levels fits into its stack, and one with more is refused")
    func greatestDepth() throws {
        // An object, a dictionary and a list for each tree. The last has no list.
        var trees = (0..<(CBOR.greatestDepth + 1) / 3 + 1).map { _ in Tree() }
        for (tree, next) in zip(trees, trees.dropFirst()) { tree.children = [0: [next]] }
        #expect(throws: CBOR.TooDeep.self) { try encoded(trees[0], as: .state) }
        let bytes = try encoded(trees[1], as: .state)
        let copies = Array(sequence(first: try CodedValue.state(Tree.self, from: bytes)) { $0.children[0]?[0] })
        #expect(copies.count == trees.count - 1)
        // Releasing a whole chain would take stack for each level too.
        trees += copies
        for tree in trees { tree.children = [:] }
    }

    @Test("The deepest digest fits into the stack of a task on macOS, with room to spare")
    func digest() throws {
        var (thread, cost) = (UInt(0), 0)
        let code = withUnsafeMutablePointer(to: &cost) { cost in
            let code = raft_thread_start(384 << 10, &thread, cost) { cost in
                let chain = (1..<150).reduce(Link(nil)) { next, _ in Link(next) }
                cost?.storeBytes(of: (try? CodedDigest(of: chain, keepsParts: true))?.cost ?? 0, as: Int.self)
                return nil
            }
            return code == 0 ? raft_thread_join(thread) : code
        }
        #expect(code == 0 && cost >= 100)
    }

    @Test("With half the stack of a task on macOS, the same values are accepted and refused")
    func smallStack() throws {
        var (thread, found) = (UInt(0), [Bool]())
        let code = withUnsafeMutablePointer(to: &found) { found in
            let code = raft_thread_start(256 << 10, &thread, found) { found in
                found?.assumingMemoryBound(to: [Bool].self).pointee = LargeStackTests.outcomes(hasLargeStack: false)
                return nil
            }
            return code == 0 ? raft_thread_join(thread) : code
        }
        try #require(code == 0)
        #expect(found.prefix(4) == [true, true, true, true] && found.suffix(2) == [false, true])
        #expect(found == Self.outcomes(hasLargeStack: raft_has(RAFT_LARGE_STACKS)))
    }
}
