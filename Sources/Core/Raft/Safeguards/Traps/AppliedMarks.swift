/// Memory that outlives the process, with the highest entry that each replica has ever applied.
///
/// A slot has a hash of the cluster's name (0 if it is free), and the index. The memory must be empty if any run may be
/// missing from it, such as after a restart of the machine.
package final class AppliedMarks: @unchecked Sendable {
    // @unchecked: slots are claimed under the lock, and each is then written by one replica.
    package static let byteCount = 65_536
    private static let slotSize = 16

    private let memory: UnsafeMutableRawPointer
    private let release: () -> Void
    private let lock = CriticalSection()

    /// - Parameter memory: ``byteCount`` bytes, valid until `release` is called.
    package init(_ memory: UnsafeMutableRawPointer, release: @escaping () -> Void) {
        self.memory = memory
        self.release = release
    }

    deinit { release() }

    /// Returns where a replica's index is; nil if all slots are taken.
    ///
    /// - Parameter logEnd: an entry is durable before it is applied, so without a mark this is the bound.
    func slot(of cluster: String, logEnd: LogIndex) -> UnsafeMutablePointer<UInt64>? {
        let (name, count) = (max(StableHash.of(cluster), 1), Self.byteCount / Self.slotSize)
        return lock.withLock { () -> Int? in
            for step in 0..<count {
                let offset = (Int(name % UInt64(count)) + step) % count * Self.slotSize
                let found = memory.load(fromByteOffset: offset, as: UInt64.self)
                guard found == name || found == 0 else { continue }
                let earlier = found == name ? memory.load(fromByteOffset: offset + 8, as: UInt64.self) : .max
                memory.storeBytes(of: min(earlier, logEnd.rawValue), toByteOffset: offset + 8, as: UInt64.self)
                claim(offset, for: name)
                return offset
            }
            return nil
        }.map { (memory + $0 + 8).assumingMemoryBound(to: UInt64.self) }
    }

    /// Not inlined: after a kill, a name must not be found without its index.
    @inline(never)
    private func claim(_ offset: Int, for name: UInt64) {
        memory.storeBytes(of: name, toByteOffset: offset, as: UInt64.self)
    }
}
