internal import Raft

/// The state machine of simulated groups: a count, and a hash of all commands so far.
struct Chain: StateMachine, Codable, Sendable {
    struct Command: ReplicatedCommand {
        var id: UInt64
        var padding = 0

        func encode(into bytes: inout [UInt8]) {
            bytes.put(id)
            bytes += repeatElement(7, count: padding)
        }
    }
    private enum CodingKeys: CodingKey { case count, hash }

    private(set) var count = 0
    private(set) var hash: UInt64 = 0
    /// Told of each command, with the state after it.
    var report: @Sendable (_ command: UInt64, _ count: Int, _ hash: UInt64) throws -> Void = { _, _, _ in }

    func localProperties() -> LocalProperties<Self> { LocalProperties { [report] in $0.report = report } }

    mutating func apply(_ command: Command, at id: LogID) throws -> Int {
        var mixer = RandomSource(seed: hash ^ command.id &+ id.index.rawValue)
        (count, hash) = (count + 1, mixer.next())
        try report(command.id, count, hash)
        return count
    }
}

extension Chain.Command {
    init(decoding bytes: ArraySlice<UInt8>) throws {
        var reader = ByteReader(bytes, of: "command")
        self.init(id: try reader.take(UInt64.self), padding: bytes.count - 8)
    }
}
