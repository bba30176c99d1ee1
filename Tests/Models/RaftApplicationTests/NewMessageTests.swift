import Testing

@testable import RaftApplication
@testable import RaftCodable

private struct Plain: ReplicatedActor {
    static let kind = "account"
    static let messages: [any ActorMessage<Self>.Type] = []
}

private struct Freezable: ReplicatedActor {
    static let kind = "account"
    static let messages: [any ActorMessage<Self>.Type] = [Freeze.self]

    struct Freeze: ActorMessage {
        static let name = "freeze"
        func apply(to account: inout Freezable) {}
    }
}

private enum Bank<Target: ReplicatedActor>: ActorService {
    static var actors: [any ReplicatedActor.Type] { [Target.self] }
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("A message that the earlier release lacks")
struct NewMessageTests {
    private func outline<Target: ReplicatedActor>(
        _: Target.Type, _ version: UInt32, after earlier: ReleaseOutline? = nil
    ) -> ReleaseOutline {
        var outline = ReleaseOutline(
            application: ActorGroup<Bank<Target>>.self, initial: nil, version: version, build: "")
        if let earlier { outline.noteNewMessages(since: earlier.encoded) }
        return outline
    }

    @Test("It needs the next version, also after a restart and a further release")
    func needsVersion() {
        let second = outline(Freezable.self, 2, after: outline(Plain.self, 1))
        #expect(second.firstVersions == ["message freeze of account": 2])
        #expect(outline(Freezable.self, 2, after: second).encoded == second.encoded)
        #expect(outline(Freezable.self, 3, after: second).firstVersions == second.firstVersions)
    }

    @Test("In a second build of one version, it needs that version")
    func sameVersion() {
        #expect(
            outline(Freezable.self, 2, after: outline(Plain.self, 2)).firstVersions == ["message freeze of account": 2])
    }

    @Test("Other messages need none")
    func oldMessage() { #expect(outline(Freezable.self, 2, after: outline(Freezable.self, 1)).firstVersions.isEmpty) }
}
