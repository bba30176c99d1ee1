import Testing

@testable import Raft
@testable import RaftApplication

private struct Lamp: ReplicatedActor {
    static let kind = "lamp"
    static let messages: [any ActorMessage<Self>.Type] = [Toggle.self]
    static var migrations: [StateMigration<Self>] { [StateMigration(to: 1) { $0.isOn = false }] }
    var isOn = false
}

private struct Toggle: ActorMessage {
    static let name = "toggle"
    func apply(to lamp: inout Lamp) { lamp.isOn.toggle() }
}

private enum Street: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Lamp.self]
    static let version: UInt32 = 1
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("Which waiters a change concerns")
struct RecentChangesTests {
    private let a = Topic(kind: "lamp", id: "a")
    private let b = Topic(kind: "lamp", id: "b")

    @Test("A message concerns the waiters of its actor and of the whole state, and a migration all")
    func concerned() throws {
        var group = ActorGroup<Street>()
        var context = ActorGroup<Street>.Context()
        var waiters = WaiterTable<String>()
        waiters.add("a", for: a)
        waiters.add("b", for: b)
        waiters.add("whole", for: nil)
        var cursor: RecentChanges.Cursor?
        _ = group.recentChanges.read(after: &cursor)

        for id in ["a", "c", "a"] { _ = try group.apply(.init(Toggle(), to: id), in: &context) }
        #expect(waiters.take(concernedBy: group.recentChanges.read(after: &cursor)) == ["whole", "a"])
        #expect(waiters.take(concernedBy: group.recentChanges.read(after: &cursor)) == [])
        ActorGroup<Street>.migrations.run(on: &group, after: 0, through: 1)
        #expect(waiters.take(concernedBy: group.recentChanges.read(after: &cursor)) == ["b"])
        #expect(waiters.count == 0)
    }

    @Test(
        "A reader that may have missed a change is told so: at first, after too many, beside another, and after a restore"
    )
    func missed() {
        let changes = RecentChanges()
        var cursor: RecentChanges.Cursor?
        var other: RecentChanges.Cursor?
        #expect(changes.read(after: &cursor) == nil)
        for _ in 0...RecentChanges.capacity { changes.note(a) }
        changes.note(b)
        #expect(changes.read(after: &cursor) == nil)
        changes.note(b)
        #expect(changes.read(after: &cursor) == [b])
        changes.note(a)
        _ = changes.read(after: &other)
        #expect(changes.read(after: &cursor) == nil)
        #expect(RecentChanges().read(after: &cursor) == nil)
    }
}
