import Raft
import RaftPlatform
import Testing

@testable import RaftCodable

@Suite("Deep values on small stacks")
struct LargeStackTests {
    private final class Link: Codable {
        let next: Link?
        init(_ next: Link?) { self.next = next }
    }

    private static func survivesCoding(levels: Int, as kind: Item.Kind, hasLargeStack: Bool) -> Bool {
        let chain = (1..<levels).reduce(Link(nil)) { next, _ in Link(next) }
        let count = try? withEnoughStack(for: kind, hasLargeStack: hasLargeStack) { depth in
            let bytes = try ItemEncoder.item(of: chain, refusesNaN: false, maximumDepth: depth).written
            let copy = try ItemDecoder.value(Link.self, of: Item.reading(bytes[...], maximumDepth: depth))
            return Array(sequence(first: copy) { $0.next }).count
        }
        return count == levels
    }

    private static func outcomes(hasLargeStack: Bool) -> [Bool] {
        [31, 32, 33, 199, 200, 201, 202].map { survivesCoding(levels: $0, as: .command, hasLargeStack: hasLargeStack) }
            + [survivesCoding(levels: 300, as: .output, hasLargeStack: hasLargeStack)]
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
