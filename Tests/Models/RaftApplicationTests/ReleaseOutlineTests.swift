import RaftSimulation
import Testing

@testable import Raft
@testable import RaftApplication

private struct OtherDefault: Quota { var left = 500 }
private struct Renamed: Quota { var remaining = 100 }
private struct Unsaved: Quota { var used = Unreadable() }
private struct Lucky: Quota { var token = UInt64.random(in: 0 ... .max) }

private struct WithBonus: Quota {
    var left = 100
    var bonus: Int? = 20
}

private struct WithNote: Quota {
    var left = 100
    var note: String?
}

private struct Late: Quota {
    static let release: UInt32 = 3
    static let migrations = [StateMigration<Self>(to: 1) { $0.left = 0 }]
    var left = 100
}

private struct Generous: Quota {
    static let release: UInt32 = 3
    static let migrations = [StateMigration<Self>(to: 2) { ($0.remaining, $0.left) = (500, nil) }]
    var left: Int? = 100
    var remaining: Int?
}

private struct Strict: Quota {
    static let messages: [any ActorMessage<Self>.Type] = [Use.self]
    var left = 100

    struct Use: ActorMessage {
        static let name = "use"
        var count: Int
        var reason: String
        func apply(to quota: inout Strict) {}
    }
}

private struct Talkative: Quota {
    static let messages: [any ActorMessage<Self>.Type] = [Use.self]
    var left = 100

    struct Use: ActorMessage {
        static let name = "use"
        var count: Int
        func apply(to quota: inout Talkative) -> String { "done" }
    }
}

private struct Silent: Quota {
    static let messages: [any ActorMessage<Self>.Type] = [Use.self]
    var left = 100

    struct Use: ActorMessage {
        static let name = "use"
        var count: Int
        func apply(to quota: inout Silent) {}
    }
}

private struct Mute: Quota {
    static let messages: [any ActorMessage<Self>.Type] = []
    var left = 100
}

private struct Reasoned: Quota {
    static let messages: [any ActorMessage<Self>.Type] = [Use.self]
    var left = 100

    struct Use: ActorMessage {
        static let name = "use"
        var count: Int
        var reason: String?
        func apply(to quota: inout Reasoned) -> String { "done" }
    }
}

private struct Limited: StateMachine, Codable {
    var limit: Int
    func apply(_ command: Reminders.Command, at id: LogID) {}
}

private enum Old {
    struct Line: Codable {
        var price: Int
        var note: String?
    }
    indirect enum Step: Codable {
        case pay(amount: Int)
        case pair(Int, String)
        case then(Step)
        case stop
    }
}

private enum New {
    struct Priced: Codable {
        var price: Double
        var note: String
    }
    struct Short: Codable { var price: Int }
    struct Keyed: Codable {
        enum CodingKeys: String, CodingKey {
            case cost = "price"
            case note
        }
        var cost: Int
        var note: String?
        var cache = 0
    }
    indirect enum Longer: Codable {
        case pay(amount: Int, note: String?)
        case pair(Int, String)
        case then(Longer)
        case stop, wait
    }
    indirect enum Broken: Codable {
        case pay(cents: Int)
        case pair(Int, Int)
        case then(Broken)
    }
}

@Suite("What a start compares")
struct ReleaseOutlineTests {
    private func outline<Target: Quota>(_: Target.Type) -> ReleaseOutline {
        ReleaseOutline(application: ActorGroup<Quotas<Target>>.self, initial: nil, version: Target.release, build: "")
    }

    private func objections(_ new: (some Quota).Type, after old: (some Quota).Type) -> String {
        outline(new).objections(to: outline(old).encoded)?.map(\.text).joined(separator: "; ") ?? "unreadable"
    }

    @Test("A change that would split the replicas is named")
    func refused() {
        #expect(objections(OtherDefault.self, after: FirstQuota.self).contains("left = 500 instead of 100"))
        #expect(objections(WithBonus.self, after: FirstQuota.self).contains("bonus = 20 instead of absent"))
        #expect(objections(Renamed.self, after: FirstQuota.self).contains("left is renamed or removed"))
        #expect(
            objections(Strict.self, after: Silent.self) == "in message use of quota, reason is new, and not optional")
        #expect(objections(Silent.self, after: Talkative.self).contains("use of quota has become Void"))
        #expect(objections(Talkative.self, after: Silent.self).contains("use of quota is no longer Void"))
        #expect(objections(Talkative.self, after: FirstQuota.self).hasPrefix("in the reply to message use of quota, "))
        #expect(objections(Late.self, after: FirstQuota.self).contains("needs a version above 1"))
        #expect(objections(Late.self, after: MigratedQuota.self).contains("to version 1 is new"))
        #expect(objections(Generous.self, after: MigratedQuota.self).contains("remaining = 500 instead of 120"))
    }

    @Test("An optional property, a migration and the way back are accepted")
    func accepted() {
        #expect(objections(WithNote.self, after: FirstQuota.self) == "")
        #expect(objections(MigratedQuota.self, after: FirstQuota.self) == "")
        #expect(objections(FirstQuota.self, after: MigratedQuota.self) == "")
        #expect(outline(MigratedQuota.self).flaws(after: nil, hasData: false) == [])
        #expect(outline(FirstQuota.self).objections(to: [1, 2]) == nil)
    }

    @Test("A message that is new or has grown without a new version causes a warning")
    func forgottenVersion() throws {
        for earlier in [outline(Mute.self), outline(Talkative.self)] {
            let found = try #require(outline(Reasoned.self).objections(to: earlier.encoded))
            #expect(found.map(\.isDecisive) == [false])
            #expect(found.allSatisfy { $0.text.hasPrefix("message use of quota is new or has grown") })
        }
        #expect(objections(Talkative.self, after: Reasoned.self) == "")
        let raised = ReleaseOutline(application: ActorGroup<Quotas<Reasoned>>.self, initial: nil, version: 9, build: "")
        #expect(raised.objections(to: outline(Mute.self).encoded) == [])
    }

    @Test("A flaw keeps only a program from starting that has not run with it")
    func flaws() {
        for (flawed, property) in [(outline(Unsaved.self), "used"), (outline(Lucky.self), "token")] {
            let first = flawed.flaws(after: nil, hasData: false)
            #expect(first.count == 1 && first[0].isDecisive && first[0].text.contains(property))
            #expect(flawed.flaws(after: outline(FirstQuota.self).encoded, hasData: true) == first)
            #expect(flawed.flaws(after: nil, hasData: true).map(\.isDecisive) == [false])
            #expect(flawed.flaws(after: flawed.encoded, hasData: true).map(\.isDecisive) == [false])
        }
        #expect(objections(Lucky.self, after: Lucky.self) == "")
    }

    @Test("A state machine's initial state is compared only between builds")
    func machine() {
        func outline(_ limit: Int, _ build: String) -> ReleaseOutline {
            ReleaseOutline(machine: Limited.self, initial: Limited(limit: limit), version: 0, build: build)
        }
        #expect(outline(2, "a").objections(to: outline(1, "a").encoded) == [])
        #expect(outline(1, "b").objections(to: outline(1, "a").encoded) == [])
        #expect(outline(2, "b").objections(to: outline(1, "a").encoded)?.count == 1)
    }

    @Test("`appliesMembersFromVersion` can only be added with a new version")
    func membersVersion() {
        struct Roll: StateMachine, Codable {
            static let appliesMembersFromVersion: UInt32? = 2
            var limit: Int
            func apply(_ command: Reminders.Command, at id: LogID) {}
            func applyMembers(_ members: ClusterConfiguration, at id: LogID) {}
        }
        func outline<Machine: StateMachine>(_: Machine.Type, _ version: UInt32) -> ReleaseOutline {
            ReleaseOutline(machine: Machine.self, initial: nil, version: version, build: "\(Machine.self)")
        }
        #expect(outline(Roll.self, 2).objections(to: outline(Limited.self, 1).encoded) == [])
        #expect(outline(Roll.self, 2).objections(to: outline(Limited.self, 2).encoded)?.count == 1)
        #expect(outline(Limited.self, 3).objections(to: outline(Roll.self, 2).encoded)?.count == 1)
    }

    @Test("Shapes are compared within collections and cases, by their stored names")
    func shapes() {
        func obstacles(_ old: Any.Type, _ new: Any.Type, mayBeEarlier: Bool = false) -> [String] {
            ShapeComparison.obstacles(
                from: ShapeBuilder.shape(of: old), to: ShapeBuilder.shape(of: new), mayBeEarlier: mayBeEarlier
            ).sorted()
        }
        #expect(
            obstacles([String: [Old.Line]].self, [String: [New.Priced]].self)
                == ["[][].note is no longer optional", "[][].price has changed from integer to number"])
        #expect(obstacles(Old.Line.self, New.Short.self) == ["note is renamed or removed"])
        #expect(obstacles(Old.Line.self, New.Short.self, mayBeEarlier: true) == [])
        #expect(obstacles(Old.Line.self, New.Keyed.self) == [])
        #expect(obstacles([Int].self, Set<Int>.self) == ["its value has changed from list to set"])
        #expect(obstacles([Double].self, [Float].self) == ["[] has changed from number to float"])
        #expect(obstacles(Old.Step.self, New.Longer.self) == [])
        #expect(
            obstacles(Old.Step.self, New.Broken.self) == [
                "pair._1 has changed from text to integer", "pay.amount is renamed or removed",
                "pay.cents is new, and not optional", "stop is renamed or removed",
            ])
    }

    /// With all the fields that 0.5.0 writes, and needs to read one.
    private struct ReleasedRecord: Codable {
        var version: UInt32 = 1
        var build = ""
        var shapes: [String: ReflectedShape]
        var migrations: [String: [UInt32]] = [:]
        var initialStates: [String: [[UInt8]]] = [:]
        var flaws: [String: String] = [:]
    }

    private func releasedShape(_ parts: String) throws -> ReflectedShape {
        let json = """
            {"nodes": [{"form": "properties", "parts": {\(parts)}}, {"form": "integer", "parts": {}},
                {"form": "optional", "parts": {"": 3}}, {"form": "text", "parts": {}}]}
            """
        return try CodedValue.value(ReflectedShape.self, fromJSON: json)
    }

    @Test("The outline of 0.5.0 is understood, and 0.5.0 can read today's")
    func releasedOutline() throws {
        let earlier = try CodedValue.message(
            ReleasedRecord(shapes: ["message use of quota": releasedShape(#""count": 1"#)]))
        #expect(outline(WithNote.self).objections(to: earlier) == [])
        #expect(outline(Strict.self).objections(to: earlier)?.count == 1)
        _ = try CodedValue.message(ReleasedRecord.self, from: outline(Strict.self).encoded, isStrict: false)
        let identified = ReleaseOutline(
            machine: Limited.self, initial: nil, version: 0, build: "", start: .init(code: .max))
        _ = try CodedValue.message(ReleasedRecord.self, from: identified.encoded, isStrict: false)

        func obstacles(_ parts: String, _ type: Any.Type) throws -> [String] {
            let shape = try releasedShape(parts)
            return DecoderProbe.examine { shape.obstacles(for: type, mayBeEarlier: false, $0) }
        }
        #expect(try obstacles(#""price": 1, "note": 2"#, New.Priced.self).count == 2)
        #expect(try obstacles(#""price": 1, "note": 2"#, New.Short.self) == ["note is renamed or removed"])
        #expect(try obstacles(#""note": 2"#, New.Keyed.self) == ["price is new, and not optional"])
        for parts in [#""price": 1"#, #""amount": 1"#, #""cost": 1, "cache": 3"#, #""cost": 99"#] {
            #expect(try obstacles(parts, New.Keyed.self) == [])
        }
    }

    @Test("TestCluster refuses what a host would, unless it is accepted")
    func cluster() throws {
        let flaw = #expect(throws: RaftError.self) { try TestCluster(Quotas<Unsaved>.self) }
        #expect(flaw?.message.contains("used") == true)
        func upgrade(accepts: Bool) throws {
            try TestCluster(
                configure: { $0.acceptsChangedReplay = accepts }, from: TestRelease(Quotas<FirstQuota>.self),
                to: TestRelease(Quotas<WithBonus>.self)
            ).upgrade(1)
        }
        let refusal = #expect(throws: RaftError.self) { try upgrade(accepts: false) }
        #expect(refusal?.message.contains("bonus") == true)
        try upgrade(accepts: true)
    }
}
