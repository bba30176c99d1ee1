internal import Foundation
internal import Raft
internal import RaftSimulation

@testable internal import RaftKeyValue
@testable internal import RaftProcess
@testable internal import RaftStorage

/// The small files in and beside a data directory, and the names in a folder of backups. Checksums are corrected.
enum FileTargets {
    static let all: [Target] = [
        Target(
            name: "marks",
            readers: [skipped, served, applied, hostApplied, applying, recovery, index, backupName, backupEnds, held])
    ]

    private static func disk(with name: String, _ bytes: [UInt8]) throws -> SimulatedFileSystem {
        let disk = SimulatedFileSystem()
        try disk.makeDirectory("/data")
        disk.setContents(of: "/data/" + name, to: bytes)
        return disk
    }

    /// For readers that take no simulated file system.
    private static func withFile(_ name: String, _ bytes: [UInt8], _ body: (_ folder: String) throws -> Void) throws {
        let folder = NSTemporaryDirectory() + "raft-fuzz-\(UUID())"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        write(bytes, to: folder + "/" + name)
        try body(folder)
    }

    private static let skipped = Reader(
        [Set([LogID(term: 2, index: 5), LogID(term: 3, index: 5), LogID(term: 3, index: 70)])],
        decode: { try SkippedEntries.read("/data", disk(with: "skipped", Repair.text($0))) },
        encode: { ids in
            let disk = try disk(with: "skipped", [])
            try SkippedEntries.write(ids, "/data", disk)
            return try accepted(disk.contents(of: "/data/skipped"))
        })

    private static let served = Reader(texts: "7 9@2", "12 9@2") { text in
        let line = "\(text) \(SnapshotChecksum.of(ArraySlice(text.utf8)))\n"
        let marks = ServingMarks(in: "/data", fileSystem: try disk(with: "served", Array(line.utf8)))
        switch try marks.take(logEnd: LogID(term: 2, index: 9)) {
        case .served(let index): require(index <= 9, "entry \(index) was served, but the log ends with 9")
        case .beyondLog: break
        default: throw Refused()
        }
    }

    private static let mark = ReplayMarkFile.encode(
        ReplayMark(entry: LogID(term: 2, index: 9), version: 3, build: "b", state: .init(fields: ["a": 1, "b": 2])),
        of: Incarnation(rawValue: 7))

    private static func sealed(_ bytes: [UInt8]) -> [UInt8] {
        var sealed = Array(bytes.dropLast(4))
        sealed.put(SnapshotChecksum.of(bytes.dropLast(4)))
        return sealed
    }

    private static let applied = Reader([mark]) { input in
        try roundTrip(
            "mark", sealed(input), { try ReplayMarkFile.decode($0, from: "applied") },
            { ReplayMarkFile.encode($0.mark, of: $0.incarnation) })
    }

    private static let hostApplied = Reader([written { for _ in 1...2 { $0.put(counted: mark) } }]) { input in
        var (rest, bytes) = (ByteReader(input[...], of: "input"), [UInt8]())
        while let mark = try? rest.takeCounted() { bytes.put(counted: sealed(mark)) }
        try withFile("applied", bytes + rest.rest) { try SharedReplayMarks(in: $0).load() }
    }

    private static let applying = Reader([[9, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 1, 103]]) { input in
        let found = ApplyMarks.unfinished(in: input)
        require(found.allSatisfy { $0.entry.index > 0 }, "\(found) has an unused slot")
        _ = try accepted(found.first)
    }

    private static let held = Reader([Trap.encode([])]) { input in
        var bytes = Array(input.dropLast(8))
        bytes.put(StableHash.fnv(bytes))
        _ = TrapNote(input[...])?.text
        _ = try roundTrip("list of traps", bytes, Trap.decode, Trap.encode).map(\.summary)
    }

    private static let recovery = Reader(
        texts: "swift-raft recovery\n/old\na:1\ncompare /copy\naccept loss\nfloor 9\nsupersede source 1f\n"
    ) { text in
        try withFile("data.recover", Array(text.utf8)) { folder in
            require(try !accepted(RecoveryOrder(for: folder + "/data")).source.isEmpty, "a recovery has no source")
        }
    }

    /// The marker of the key-value state.
    private static let index = Reader(
        ["clean m", "open m 1", "open m 1 journal", "damaged m 9"].map {
            Array("raft-key-value \(CleanShutdownMarker.layout) \($0)\n".utf8)
        }
    ) { input in
        try withFile(CleanShutdownMarker.name, input) { folder in
            let marker = CleanShutdownMarker(directory: folder, mountID: "m")
            let (refusal, damage) = (marker.refusal(asksKernel: false), marker.damagedAt)
            require(damage == nil || refusal != nil, "a damaged state is used")
            if damage == nil, refusal != nil { throw Refused() }
        }
    }

    private static let backupName = Reader(texts: "prod-20261220T153715Z-812-3.snapshot.enc.sent") { name in
        guard !name.isEmpty, !name.utf8.contains(UInt8(ascii: "/")) else { throw Refused() }
        let folder = BackupFolder(path: "/data", cluster: "prod", node: 2, fileSystem: try disk(with: name, [1, 2, 3]))
        let backup = try accepted(folder.contents().complete.first)
        require(name.hasPrefix("prod-") && backup.stage != .plain, "\(name) is taken for \(backup)")
    }

    /// The format that the beginning of a file suggests, and the label at its end.
    private static let backupEnds = Reader([
        [0x1F, 0x8B, 0x08] + BackupLabel(time: 1_797_781_035, cluster: "prod").bytes(after: 3)
    ]) { input in
        _ = ForeignFormat(input)?.advice
        let file = try disk(with: "one", sealed(date: input)).open("/data/one", .read)
        defer { file.close() }
        _ = try accepted(BackupLabel.of(file))
    }

    private static func sealed(date input: [UInt8]) -> [UInt8] { input.dropLast(32) + sealed(Array(input.suffix(32))) }
}
