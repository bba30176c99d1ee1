/// The state machine of a ``RoutineSimulation``. It counts its commands, so each state has a place in one order.
struct CountingMachine<Output: Sendable>: InMemoryStateMachine {
    struct Command: ReplicatedCommand {
        /// Unique in a run.
        let serial: UInt64

        init(serial: UInt64) { self.serial = serial }
        init(decoding bytes: ArraySlice<UInt8>) throws { serial = try UInt64(decoding: bytes) }
        func encode(into bytes: inout [UInt8]) { serial.encode(into: &bytes) }
    }

    static var makesSnapshots: Bool { true }

    let onOpen: @Sendable (_ logEnd: LogID) -> Void
    /// Reports a command to the checks, and returns its output.
    let onApply: @Sendable (_ serial: UInt64, LogID, _ count: UInt64) -> Output
    let onRestore: @Sendable (_ count: UInt64, _ lastCommand: LogIndex, _ through: LogID) -> Void
    var count: UInt64 = 0
    var lastCommand: LogIndex = 0

    mutating func open(logEnd: LogID) { onOpen(logEnd) }

    mutating func apply(_ command: Command, at id: LogID) -> Output {
        count += 1
        lastCommand = id.index
        return onApply(command.serial, id, count)
    }

    mutating func snapshot() -> StateSnapshot {
        var bytes: [UInt8] = []
        count.encode(into: &bytes)
        lastCommand.rawValue.encode(into: &bytes)
        return StateSnapshot { [bytes] write in try write(bytes[...]) }
    }

    mutating func restore(_ contents: inout SnapshotContents, through id: LogID) throws {
        let bytes = try contents.all()
        count = try UInt64(decoding: bytes.prefix(8))
        lastCommand = LogIndex(try UInt64(decoding: bytes.dropFirst(8)))
        onRestore(count, lastCommand, id)
    }
}
