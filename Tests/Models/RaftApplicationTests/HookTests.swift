import Testing

@testable import RaftApplication

private struct Order: ReplicatedActor {
    static let kind = "order"
    static let messages: [any ActorMessage<Self>.Type] = [Pay.self]
    enum Timer: Codable, Hashable { case expire }
    enum Effect: Codable { case charge(cents: Int) }

    func fire(_ timer: Timer, in context: inout Context) {}

    struct Pay: ActorMessage {
        static let name = "pay"
        func apply(to order: inout Order, in context: inout Order.Context) {}
    }
}

private enum Orders: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Order.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("Generic code finds a program's values inside the library's wrappers")
struct HookTests {
    private typealias Group = ActorGroup<Orders>

    @Test("A trap names the actor of a message, a timer or an effect")
    func trapSubjects() throws {
        let command = try Group.Command(Order.Pay(), to: "a")
        var bytes: [UInt8] = []
        HostedCommand(.command(command, .unstamped, caller: nil), requiredVersion: 0).encode(into: &bytes)
        #expect(TrapSubject(bytes[...], of: HostedCommand<Group.Command>.self).key == "order/pay/a")

        let timer = Group.Timer(kind: "order", id: ActorID("a"), birth: 1, value: Order.Timer.expire)
        #expect(TrapSubject(timer: timer, of: Group.self).text.hasSuffix(#"(expire of order "a")"#))

        let effect = Group.Effect(kind: "order", id: "a", value: Order.Effect.charge(cents: 5))
        let subject = TrapSubject(effect: effect, EffectID(index: 1, number: 0), of: Group.self)
        #expect(subject.family == "order/charge" && subject.key == "order/charge/a")
        #expect(TrapSubject(timer: timer, of: Group.self).key == "order/expire/a")
    }

    @Test("A group of actors has a state for digests, although neither it nor its wrapper is Codable")
    func codedState() {
        #expect(CodedState.of(HostedApplication(Group()))?.isIndependentCopy == true)
    }

    @Test("An output gives the program's value through two wrappers")
    func output() {
        let output = HostedOutput(Group.Output(decoding: [7]), caller: nil)
        #expect(HostedApplication<Group>.machineHooks?.programOutput(output) as? [UInt8] == [7])
    }
}
