import RaftPlatform
import Synchronization
import Testing

@testable import Raft
@testable import RaftApplication

extension ShapeBuilder {
    static func shape(of type: Any.Type) -> StoredShape { DecoderProbe.examine { shape(of: type, $0) } }
}

/// Counts and disturbs the forks of a test that has a process of its own.
enum Forks {
    private static let total = Atomic(0)
    private static let doomed = Atomic(0)
    private static let isWatching = Atomic(false)

    /// - Parameter killed: how many copies die at their birth.
    static func count(killing killed: Int = 0, during work: () -> Void) -> Int {
        if !isWatching.exchange(true, ordering: .relaxed) {
            pthread_atfork(
                { Forks.total.add(1, ordering: .relaxed) }, nil,
                { if Forks.total.load(ordering: .relaxed) <= Forks.doomed.load(ordering: .relaxed) { _exit(1) } })
        }
        total.store(0, ordering: .relaxed)
        doomed.store(killed, ordering: .relaxed)
        defer { doomed.store(0, ordering: .relaxed) }
        work()
        return total.load(ordering: .relaxed)
    }
}

private let sharedLock = Locked(0)
private let sharedMutex = Mutex(0)

private struct Locking<Tag>: Decodable {
    init(from decoder: any Decoder) throws {
        _ = sharedLock.withLock { count in
            count += 1
            return try? decoder.singleValueContainer().decode(String.self)
        }
    }
}

private struct Trapping<Tag>: Decodable {
    init(from decoder: any Decoder) { precondition(!decoder.codingPath.isEmpty) }
}

private struct Casting<Tag>: Decodable {
    init(from decoder: any Decoder) { _ = decoder.userInfo as Any as! String }
}

/// Traps on an error, as with `try!`.
private struct Insisting<Tag>: Decodable {
    init(from decoder: any Decoder) { precondition((try? decoder.unkeyedContainer()) != nil) }
}

/// Swift's mutex traps if its holder takes it again.
private struct InsistingUnderLock<Tag>: Decodable {
    init(from decoder: any Decoder) { sharedMutex.withLock { _ in _ = Insisting<Tag>(from: decoder) } }
}

private struct Hanging: Decodable {
    init(from decoder: any Decoder) { while true { pause() } }
}

private enum Step: Codable {
    struct Line: Codable { var color: Color, steps: [Step] }
    enum Color: String, Codable { case red, green }
    case pay(amount: Int)
    case add(Line)
    case wait, stop
}

@Suite("A probe leaves no trace in the process that serves")
struct DecoderProbeTests {
    /// A busy machine can make a copy late, which costs another fork.
    private static let fewForks = 1...3

    private static func requests(of types: [Any.Type]) -> ([FirstRequest], [DecoderProbe.Failure]) {
        DecoderProbe.examine { probe in (types.map { probe.firstRequest(of: $0) }, probe.takeFailures()) }
    }

    private static func types<Tag>(_: Tag.Type, count: Int) -> [Any.Type] {
        guard count > 0 else { return [] }
        return [Trapping<Tag>.self, Casting<Tag>.self, Locking<Tag>.self, Insisting<Tag>.self]
            + types([Tag].self, count: count - 1)
    }

    @Test("A decoder that holds a lock is understood, and the lock stays free")
    func lock() {
        #expect(Self.requests(of: [Locking<Void>.self]).0 == [.value(String.self)])
        #expect(sharedLock.withLock { $0 } == 0)
    }

    @Test("A decoder that traps is only unchecked")
    func trap() {
        let (requests, failures) = Self.requests(of: [Trapping<Void>.self])
        #expect(requests == [.unknown] && failures.map(\.isLasting) == [true])
    }

    @Test("Nested types and their cases need no forks of their own, even after a copy has died")
    func nestedTypes() async {
        await #expect(processExitsWith: .success) {
            var shape = StoredShape()
            let count = Forks.count(killing: 1) { shape = ShapeBuilder.shape(of: Step.self) }
            #expect(DecoderProbeTests.fewForks.contains(count - 1))
            #expect(shape[0].fields.count == 4 && shape.nodes.allSatisfy { $0.form != .unknown })
        }
    }

    @Test("Neither do types that trap, or share a lock")
    func unusualTypes() async {
        await #expect(processExitsWith: .success) {
            let mixed = DecoderProbeTests.types(Int.self, count: 10)
            let expected: [FirstRequest] = [.unknown, .unknown, .value(String.self), .list]
            let count = Forks.count {
                #expect(DecoderProbeTests.requests(of: mixed).0 == (0..<10).flatMap { _ in expected })
            }
            #expect(DecoderProbeTests.fewForks.contains(count))
        }
    }

    @Test("A lock that one type keeps in its trap is not held against the next")
    func keptLock() {
        let (requests, failures) = Self.requests(of: [InsistingUnderLock<Int>.self, InsistingUnderLock<Bool>.self])
        #expect(requests == [.list, .list] && failures == [])
    }

    @Test("A decoder that hangs is named, and the types after it are examined")
    func hang() async {
        await #expect(processExitsWith: .success) {
            let (requests, failures) = DecoderProbeTests.requests(of: [Hanging.self, Insisting<Void>.self])
            #expect(requests == [.unknown, .list])
            #expect(failures.map(\.isLasting) == [false] && failures[0].text.contains("Hanging"))
        }
    }
}
