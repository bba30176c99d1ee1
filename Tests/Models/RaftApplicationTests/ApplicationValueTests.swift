import Foundation
import RaftSimulation
import Testing

@testable import RaftApplication

@Suite("The values that an application works with")
struct ApplicationValueTests {
    private struct Mailer: ReplicatedApplication, Codable {
        struct Command: ReplicatedCommand, Codable {}
        typealias Effect = String
        var sent: [EffectID] = []
        mutating func apply(_ command: Command, in context: inout Context) { sent.append(context.request("mail")) }
    }

    @Test("An apply may return nothing, and keep the ids of its effects")
    func nothing() throws {
        let cluster = try TestCluster { Mailer() }
        for _ in 0..<12 { try cluster.write(.init()) }
        try cluster.advance(by: .seconds(1))
        try cluster.restart(2)
        try cluster.advance(by: .seconds(3))
        #expect(try cluster.query(on: 2) { $0.sent } == cluster.effects.map(\.id) && cluster.effects.count == 12)
    }

    @Test("Codable outputs are read as they were written, and other bytes are refused")
    func outputs() throws {
        func copy<Value: Sendable>(_ value: Value) throws -> Value {
            let codec = try #require(OutputCodec<HostedOutput<Value>>.found)
            let bytes = [9] + codec.encode(HostedOutput(value, caller: "ann"))
            return try codec.decode(bytes.dropFirst()).output(for: "ann")
        }
        for id in [UUID(), nil] { #expect(try copy(id) == id) }
        for names in [["a", "b"], []] { #expect(try copy(names) == names) }
        try copy(())
        let codec = try #require(OutputCodec<HostedOutput<[String]>>.found)
        #expect(throws: RaftError.self) { try codec.decode([1]) }
    }

    @Test("A duration can be subtracted from a time")
    func earlier() {
        var time = LeaderTime(sinceEpoch: .seconds(10)) - .seconds(3)
        time -= .seconds(2)
        time += .seconds(1)
        #expect(time.sinceEpoch == .seconds(6))
    }

    @Test("The random numbers of an entry never change, because logs are replayed")
    func pinned() {
        var context = ApplicationContext<Mailer>()
        context.begin(LogID(term: 2, index: 7), at: LeaderTime(sinceEpoch: .seconds(5)), for: nil)
        #expect(context.random.next() == 18_183_535_457_557_172_850)
    }
}
