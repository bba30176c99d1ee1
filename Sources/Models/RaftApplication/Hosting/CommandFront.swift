internal import Raft

/// What ``Envelope/beginCommand(at:of:in:)`` has written before a command of the program.
struct CommandFront {
    let seed: SecretKey?
    let time: LeaderTime
    let caller: String?
    /// The index at which the command begins.
    let end: Int

    /// Nil for any other entry, and for one that is cut short.
    ///
    /// - Parameter likelyCaller: saves making a string if the entry has the same caller.
    init?(of bytes: ArraySlice<UInt8>, likelyCaller: String? = nil) {
        let kindAt = bytes.startIndex + Envelope.mark.count
        seed = Envelope.seed(of: bytes)
        let timeAt = kindAt + 1 + (seed == nil ? 0 : Envelope.seedSize)
        let lengthAt = timeAt + MemoryLayout<Int64>.size
        let callerAt = lengthAt + MemoryLayout<UInt16>.size
        guard callerAt <= bytes.endIndex, bytes.has(Envelope.mark, at: bytes.startIndex..<kindAt),
            bytes[kindAt] == Envelope.Kind.command.rawValue | (seed == nil ? 0 : Envelope.seedFlag)
        else { return nil }

        time = LeaderTime(nanoseconds: bytes.littleEndian(Int64.self, at: timeAt))
        end = callerAt + Int(bytes.littleEndian(UInt16.self, at: lengthAt))
        guard end <= bytes.endIndex else { return nil }
        if end == callerAt {
            caller = nil
        } else if let likelyCaller, bytes.has(utf8: likelyCaller, at: callerAt..<end) {
            caller = likelyCaller
        } else {
            caller = String(decoding: bytes[callerAt..<end], as: UTF8.self)
        }
    }
}

extension ArraySlice<UInt8> {
    func littleEndian<Number: FixedWidthInteger>(_: Number.Type, at index: Int) -> Number {
        var number: Number = 0
        for place in 0..<MemoryLayout<Number>.size { number |= Number(self[index + place]) &<< (8 * place) }
        return number
    }
}
