/// Memory that outlives the process, with the names of the program's code that runs, and how the process has ended.
///
/// The first slot has a hash of the build, and the ``Ending``. Each other one has a ``Use``, and a counted record.
package final class ScopeMarks: @unchecked Sendable {
    // @unchecked: a slot is written only by whoever has taken it from `free`, and the ending is one byte.
    enum Ending: UInt8 {
        case unknown
        case trapped
        /// The trap is in the ledger, or the process has ended on purpose.
        case explained
        case trappedOutsideScopes
    }

    enum Use: UInt8 {
        case free
        /// An effect, which a kill makes a suspect.
        case effect
        /// Other code, which counts only if it traps.
        case named
        case trapped
    }

    /// The offset of a slot.
    typealias Slot = Int

    static let byteCount = 256 * slotSize
    private static let slotSize = 1024
    private static let endingOffset = 8

    private let memory: UnsafeMutablePointer<UInt8>
    private let release: () -> Void
    private let free = Locked(Array(stride(from: slotSize, to: byteCount, by: slotSize).reversed()))

    /// - Parameter memory: ``byteCount`` zeros, valid until `release` is called.
    init(_ memory: UnsafeMutableRawPointer, build: String, release: @escaping () -> Void) {
        memory.storeBytes(of: StableHash.of(build).littleEndian, as: UInt64.self)
        self.memory = memory.assumingMemoryBound(to: UInt8.self)
        self.release = release
    }

    deinit { release() }

    /// Returns nil if all slots are in use.
    func take() -> Slot? { free.withLock { $0.popLast() } }

    func giveBack(_ slot: Slot) {
        memory[slot] = Use.free.rawValue
        free.withLock { $0.append(slot) }
    }

    func write(_ work: ProcessEnd.Work, as use: Use, in slot: Slot) {
        var subject = work.subject
        subject.text = subject.text.cut(toBytes: 200)
        var record: [UInt8] = []
        record.reserveCapacity(256)
        record.put(work.cluster)
        record.put(subject)
        record.put(work.entry ?? .zero)
        var bytes = [use.rawValue]
        bytes.put(StableHash.fnv(record))
        bytes.put(counted: record)
        // A record that is truncated, here or by a kill, fails its checksum.
        (memory + slot).update(from: bytes, count: min(bytes.count, Self.slotSize))
    }

    /// Async-signal-safe.
    func markTrap(in slot: Slot?) {
        if let slot { memory[slot] = Use.trapped.rawValue }
        mark(.trapped)
    }

    /// Async-signal-safe.
    package func markUnscopedTrap() { mark(.trappedOutsideScopes) }

    private func mark(_ ending: Ending) {
        if memory[Self.endingOffset] == Ending.unknown.rawValue { memory[Self.endingOffset] = ending.rawValue }
    }

    /// Clears everything that runs of the suspicion of having ended this process.
    package func explainEnd() { memory[Self.endingOffset] = Ending.explained.rawValue }

    // MARK: Reading

    /// Nil if another build has left the bytes.
    static func ending(in bytes: [UInt8], of build: String) -> Ending? {
        var header = ByteReader(bytes[...], of: "marks")
        guard (try? header.take(UInt64.self)) == StableHash.of(build) else { return nil }
        return (try? header.take(UInt8.self)).flatMap(Ending.init)
    }

    static func work(_ use: Use, in bytes: [UInt8]) -> [ProcessEnd.Work] {
        stride(from: slotSize, to: bytes.count, by: slotSize).filter { bytes[$0] == use.rawValue }.compactMap {
            try? work(in: bytes[$0...].prefix(slotSize).dropFirst())
        }
    }

    private static func work(in bytes: ArraySlice<UInt8>) throws -> ProcessEnd.Work? {
        var slot = ByteReader(bytes, of: "mark")
        let checksum = try slot.take(UInt64.self)
        var record = ByteReader(try slot.takeCounted()[...], of: "mark")
        guard StableHash.fnv(record.rest) == checksum else { return nil }
        var work = ProcessEnd.Work(cluster: try record.takeText(), subject: try record.takeSubject())
        let entry = try record.takeLogID()
        if entry != .zero { work.entry = entry }
        return work
    }
}
