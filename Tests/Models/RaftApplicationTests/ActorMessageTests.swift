import RaftApplication
import Testing

private struct Badge: ReplicatedActor {
    static let kind = "badge"
    static let messages: [any ActorMessage<Self>.Type] = [Clear.self, Sign.self]
    var text = ""
}

private struct Clear: ActorMessage {
    static let name = "clear"
    func apply(to badge: inout Badge) { badge.text = "" }
}

private struct Sign: ActorMessage {
    static let name = "sign"
    func apply(to badge: inout Badge, in context: inout Badge.Context) { badge.text = context.id }
}

@Suite("The two forms of a message's apply")
struct ActorMessageTests {
    @Test("Each form gets only the default for the other, and a unit test can call both")
    func forms() {
        #expect(Clear.PlainTarget.self == Badge.self)
        #expect(Sign.PlainTarget.self == Never.self)
        var badge = Badge()
        Sign().apply(to: &badge, id: "ann")
        #expect(badge.text == "ann")
        Clear().apply(to: &badge)
        #expect(badge.text.isEmpty)
    }
}
