import Foundation
import RaftActors
import TestSupport
import Testing

/// A later version of ``Counter``, which cannot read its snapshots.
private struct NamedCounter: StateMachine, Codable {
    var total = 0
    var name = ""
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int { total }
}

/// Each command makes its state deeper.
private struct Chain: StateMachine, Codable {
    struct Link: Codable { var next: [Link] = [] }
    var first = Link()
    var length = 0
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        for _ in 0..<command.amount { first = Link(next: [first]) }
        length += command.amount
        return length
    }
}

/// Its decoder refuses what its encoder writes.
private struct Picky: StateMachine, Codable {
    var total = 0
    init() {}
    init(from decoder: any Decoder) throws {
        total = try decoder.container(keyedBy: CodingKeys.self).decode(Int.self, forKey: .total)
        if total > 10 { throw DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: "too much")) }
    }
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        total += command.amount
        return total
    }
}

private struct Heard: StateMachine, Codable {
    var total = 0
    @Local var factor = 1
    var listener: (@Sendable (Int) -> Void)?
    enum CodingKeys: CodingKey { case total }
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        total += factor * command.amount
        listener?(total)
        return total
    }
}

@Suite("A snapshot that is intact is kept, and can be read", .live, .timeLimit(.minutes(20)))
struct KeptSnapshotTests {
    private let lab: RuntimeLab
    init() throws { lab = try RuntimeLab() }

    private var folder: String { lab.data(1) + "/snapshots" }
    private var files: [String] { get throws { try FileManager.default.contentsOfDirectory(atPath: folder).sorted() } }

    /// Starts the node and applies a command.
    ///
    /// - Parameter purges: Whether to make a snapshot afterwards, and to wait until the log is purged.
    @discardableResult
    private func add<Machine: StateMachine>(
        _ amount: Int, _ machine: sending Machine, purges: Bool = false
    ) async throws -> Int where Machine.Command == Counter.Add, Machine.Output == Int {
        try await lab.run(with: machine) { node in
            let output = try await RuntimeLab.propose(.init(amount: amount), node)
            guard purges else { return output }
            // Only whole segments of the log are removed.
            let padded = Counter.Add(amount: 0, padding: Array(repeating: 1, count: 1 << 20))
            for _ in 0..<3 { try await RuntimeLab.propose(padded, node) }
            let last = try await node.triggerSnapshot(timeout: .seconds(60)).last.index
            while node.status.purged < last { try await Task.sleep(for: .milliseconds(2)) }
            return output
        }
    }

    @Test("A program that cannot read the state does not start and changes nothing, so the earlier one still starts")
    func failedUpgrade() async throws {
        try await add(5, Counter(), purges: true)
        let before = try files
        let error = await #expect(throws: RaftError.self) { try await add(1, NamedCounter()) }
        // The snapshot has the recorded types only if a heartbeat has come before it.
        let reasons = ["name is new", "is intact"]
        #expect(error?.code == .stateMachine && reasons.contains { error?.message.contains($0) == true })
        #expect(try files == before)
        #expect(try await add(1, Counter()) == 6)
    }

    @Test(
        "A snapshot that an earlier release has set aside is taken back, unless it is damaged",
        arguments: [true, false])
    func takenBack(isIntact: Bool) async throws {
        try await add(5, Counter(), purges: true)
        let file = URL(filePath: folder + "/" + (try #require(try files.first)))
        var bytes = try Data(contentsOf: file)
        if !isIntact { bytes[try #require(bytes.firstRange(of: "total".utf8)).lowerBound] ^= 1 }
        try bytes.write(to: file.appendingPathExtension("broken"))
        try FileManager.default.removeItem(at: file)
        guard !isIntact else { return #expect(try await add(1, Counter()) == 6) }
        let error = await #expect(throws: RaftError.self) { try await add(1, Counter()) }
        #expect(error?.code == .corrupt)
    }

    @Test("A state of two thousand levels is restored")
    func deep() async throws {
        try await add(1000, Chain(), purges: true)
        #expect(try await add(1, Chain()) == 1001)
    }

    @Test("A state that its decoder would refuse gets no snapshot, and keeps its log")
    func unreadable() async throws {
        let error = await #expect(throws: RaftError.self) { try await add(11, Picky(), purges: true) }
        #expect(error?.code == .snapshotFailed && error?.message.contains("too much") == true)
        #expect(try await add(1, Picky()) == 12)
    }

    @Test("Properties that are not coded are still there after a restore")
    func localProperties() async throws {
        try await add(5, Heard(), purges: true)
        let heard = Locked<[Int]>([])
        try await add(1, Heard(factor: 10) { total in heard.withLock { $0.append(total) } })
        #expect(heard.withLock { $0 } == [15])
    }

    @Test("Snapshots are made again after their folder was removed")
    func removedFolder() async throws {
        try await lab.run(with: Counter()) { [folder] node in
            _ = try await RuntimeLab.add(1, node)
            try FileManager.default.removeItem(atPath: folder)
            try await node.triggerSnapshot(timeout: .seconds(60))
            // The stop may add another one.
            let names = try FileManager.default.contentsOfDirectory(atPath: folder)
            #expect(names.count == 1)
        }
    }
}
