/// Memory that outlives the process, in which state machines note the command that they are applying. A trap cannot be
/// caught, so only the next start can name its entry.
///
/// A slot has the index (0 between commands), the term, the length and text of the cluster's name, and a last byte that a trap
/// sets. A run of entries borrows one, so the groups of a host need only as many as there are threads.
package final class ApplyMarks: @unchecked Sendable {
    // @unchecked: a slot is written only by the thread that has taken it from `free`.
    package struct Mark {
        package let cluster: String
        package let entry: LogID
        let hasTrapped: Bool
    }

    package static let byteCount = 16_384
    private static let slotSize = 256
    private static let nameOffset = 17
    private static let trapOffset = 255
    /// Room for the owner of the memory, in the last slot, whose index stays 0.
    package static let spare = byteCount - slotSize + 8..<byteCount

    private let memory: UnsafeMutableRawPointer
    private let release: () -> Void
    private let free = Locked(Array(stride(from: 0, to: byteCount - slotSize, by: slotSize).reversed()))

    /// - Parameter memory: ``byteCount`` zeros, valid until `release` is called.
    package init(_ memory: UnsafeMutableRawPointer, release: @escaping () -> Void) {
        self.memory = memory
        self.release = release
    }

    deinit { release() }

    /// Returns nil if all slots are in use.
    func take(for cluster: String) -> UnsafeMutableRawPointer? {
        guard let offset = free.withLock({ $0.popLast() }) else { return nil }
        var cluster = cluster
        cluster.withUTF8 { name in
            let name = UnsafeRawBufferPointer(
                rebasing: UnsafeRawBufferPointer(name).prefix(Self.trapOffset - Self.nameOffset))
            let text = memory + offset + Self.nameOffset
            (text - 1).storeBytes(of: UInt8(name.count), as: UInt8.self)
            UnsafeMutableRawBufferPointer(start: text, count: name.count).copyMemory(from: name)
        }
        return memory + offset
    }

    func giveBack(_ slot: UnsafeMutableRawPointer) {
        Self.note(.zero, in: slot)
        free.withLock { $0.append(slot - memory) }
    }

    static func note(_ id: LogID, in slot: UnsafeMutableRawPointer) {
        slot.storeBytes(of: id.term.rawValue.littleEndian, toByteOffset: 8, as: UInt64.self)
        slot.storeBytes(of: id.index.rawValue.littleEndian, as: UInt64.self)
    }

    /// Async-signal-safe.
    static func markTrap(in slot: UnsafeMutableRawPointer) { slot.assumingMemoryBound(to: UInt8.self)[trapOffset] = 1 }

    /// The commands that were being applied when an earlier process left these bytes.
    package static func unfinished(in bytes: [UInt8]) -> [Mark] {
        stride(from: 0, to: bytes.count, by: slotSize).compactMap { start in
            var slot = ByteReader(bytes[start...].prefix(slotSize), of: "mark")
            guard let index = try? slot.take(UInt64.self), index != 0, let term = try? slot.take(UInt64.self),
                let name = try? slot.take(count: Int(slot.take(UInt8.self)))
            else { return nil }
            return Mark(
                cluster: String(decoding: name, as: UTF8.self), entry: LogID(term: Term(term), index: LogIndex(index)),
                hasTrapped: slot.rest.last == 1)
        }
    }
}
