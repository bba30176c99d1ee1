internal import Foundation

@testable internal import Raft
@testable internal import RaftApplication

/// What a program with `Codable` types reads from clients, from its log and from snapshots.
enum ProgramTargets {
    static let all: [Target] = [
        Target(name: "codable", readers: [item, value(isStrict: true), value(isStrict: false), anyType]),
        Target(name: "actors", readers: [entry, output, snapshot]),
    ]

    // MARK: Values

    private struct Sample: Codable {
        enum Choice: Codable {
            case plain
            case pair(Int16, name: String?)
        }
        var (small, large, single, double) = (Int8(-3), UInt64.max, Float(0.5), 1e100)
        var (data, bytes) = (Data([1, 2]), [UInt8]([3, 4]))
        var (lists, flags) = (["a": [1, nil]], [7: true])
        var choices: [Choice] = [.plain, .pair(-300, name: "é")]
    }

    private static let item = Reader(try [CodedValue.message(Sample())]) { input in
        for isStrict in [true, false] {
            requireAgreement(CoderComparison.decode(Sample.self, from: input[...], isStrict: isStrict))
        }
        _ = try CBORIndex(input[...], maximumDepth: CBOR.usualDepth)
        require(CodedValue.json(of: input[...]) != nil, "a value cannot be shown")
        let sample = try CodedValue.message(Sample.self, from: input, isStrict: false)
        requireAgreement(CoderComparison.encode { sample })
    }

    /// The first two bytes choose what the type does with its decoder.
    private static let anyType = Reader(try [[0, 1] + CodedValue.message(Sample())]) { input in
        let seed = input.prefix(2).reduce(0) { $0 << 8 | UInt64($1) }
        requireAgreement(
            CoderComparison.decode(RandomReader.self, from: input.dropFirst(2), seed: seed / 2, isStrict: seed % 2 == 1)
        )
    }

    private static func requireAgreement(_ outcomes: CoderComparison.Outcomes) {
        require(
            outcomes.difference == nil, "the coder differs from that of earlier releases: \(outcomes.difference ?? "")")
    }

    private static func value(isStrict: Bool) -> Reader {
        Reader(
            [Sample()], decode: { try CodedValue.message(Sample.self, from: $0, isStrict: isStrict) },
            encode: { try CodedValue.message($0) })
    }

    // MARK: Actors, with the timers and effects of any application

    private enum Shop: ActorService {
        static let actors: [any ReplicatedActor.Type] = [Shelf.self]
        static func allows(_ call: ActorCall) -> Bool { true }
    }

    private struct Shelf: ReplicatedActor {
        typealias Effect = String
        static let kind = "shelf"
        static let messages: [any ActorMessage<Self>.Type] = [Put.self]
        var labels: [String] = []

        mutating func fire(_ timer: String, in context: inout ActorContext<Self>) { context.remove() }

        struct Put: ActorMessage {
            static let name = "put"
            var label: String

            func apply(to shelf: inout Shelf, in context: inout ActorContext<Shelf>) -> Int {
                shelf.labels.append(label)
                context.setTimer(label, after: .seconds(1))
                context.request(label)
                return shelf.labels.count
            }
        }
    }

    private typealias Group = ActorGroup<Shop>
    private typealias Machine = HostedApplication<Group>
    private typealias Entry = HostedCommand<Group.Command>

    private static func exampleEntries() throws -> [Entry] {
        let (late, done) = (LeaderTime(sinceEpoch: .seconds(9)), EffectID(index: 1, number: 0))
        let timer = Group.Timer(kind: Shelf.kind, id: ActorID("a"), birth: 1, value: "x")
        let record = EffectRecord(after: 0, through: 1, effects: [.init(id: done, bytes: [0xF6])])
        // The two kinds of `EffectNote`.
        let settled = EffectID(index: LogIndex(2 << 62 | 2), number: 1)
        let described = EffectID(index: LogIndex(3 << 62 | 3), number: 9)
        let contents: [Entry.Content] = [
            .command(try Group.Command(Shelf.Put(label: "x"), to: "a"), LeaderTime(nanoseconds: 5), caller: "c"),
            .upkeep(late, done: [done, settled]), .upkeep(late, done: [done, described]),
            .repair(late, .dropTimer(encoded: try CodedValue.state(timer))), .repair(late, .resumeTimer(encoded: nil)),
            .repair(late, .resetTime(from: 9, to: 2, movesTimers: true)), .repair(late, .skippedUpkeep(done: [])),
            .effects(late, record.parts(ofAtMost: 1000)[0]),
        ]
        return contents.map { Entry($0, requiredVersion: 0) }
    }

    /// Has an actor, a timer and an effect.
    private static func exampleMachine() throws -> Machine {
        var machine = Machine(Group())
        _ = try machine.apply(exampleEntries()[0], at: LogID(term: 1, index: 1))
        return machine
    }

    /// Has a key from before and one from after cluster version 5, and saves them, its timer and its effects in their own sections.
    private static func machineWithKeys() throws -> Machine {
        var machine = Machine(Group())
        for version in [ClusterVersion.standbys, .newest] {
            machine.context.clusterVersion = version
            let command = try Group.Command(Shelf.Put(label: "x"), to: "a", key: "\(version)")
            let entry = Entry(.command(command, LeaderTime(nanoseconds: 5), caller: "c"), requiredVersion: 0)
            _ = try machine.apply(entry, at: LogID(term: 1, index: machine.context.entry.index.next))
        }
        return machine
    }

    /// An entry is shown, replaced as a skipped one, and applied. The state after it must have a snapshot.
    private static let entry = Reader(try exampleEntries().map { written($0.encode) }) { input in
        _ = (ProgramEntry(input[...]), Entry.replacement(forSkipped: input, timers: []))
        let entry = try roundTrip("entry", input, { try Entry(decoding: $0[...]) }, { written($0.encode) })
        var machine = try exampleMachine()
        _ = try machine.apply(entry, at: LogID(term: 1, index: 2))
        require((try? restored(bytes(of: machine))) != nil, "the state after \(entry) cannot be restored")
    }

    private static let outputCodec = OutputCodec<HostedOutput<UInt16>>.found!
    private static let output = Reader(
        [HostedOutput(7, caller: "c"), .upkeep], decode: { try outputCodec.decode($0[...]) }, encode: outputCodec.encode
    )

    /// A restored state must also take entries.
    private static let snapshot = Reader(try [bytes(of: exampleMachine()), bytes(of: machineWithKeys())]) { input in
        var machine = try roundTrip("snapshot", input, restored, bytes)
        for entry in try exampleEntries() { _ = try machine.apply(entry, at: LogID(term: 2, index: 10)) }
    }

    private static func bytes(of machine: Machine) throws -> [UInt8] {
        var (machine, bytes) = (machine, [UInt8]())
        try machine.snapshot().write { bytes += $0 }
        return bytes
    }

    private static func restored(_ bytes: [UInt8]) throws -> Machine {
        let manifest = try StorageTargets.exampleManifest(
            byteCount: UInt64(bytes.count), checksum: SnapshotChecksum.of(bytes[...]))
        var contents = SnapshotContents(SnapshotInMemory(manifest: manifest, bytes: bytes), pieceBytes: 100)
        var machine = Machine(Group())
        try machine.restore(&contents, through: manifest.last)
        return machine
    }
}
