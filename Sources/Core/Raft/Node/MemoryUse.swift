/// One measurement of the memory of a node or of a host of actors, and what follows from it. Pure.
package struct MemoryUse: Sendable {
    /// The anonymous memory of the process, with that of the program's own code.
    package var residentBytes: Int
    /// The additional memory needed to code a node's snapshot, or to decode all saved actors and timers.
    package var decodingBytes: Int
    package var replicaCount: Int
    /// Above this the process is killed.
    package var systemLimit: Int
    /// A host's `memoryLimitBytes`.
    package var chosenLimit: Int?

    /// How many groups may be copied at once, by snapshots that are built or read.
    private static let copyCount = 4

    package init(residentBytes: Int, decodingBytes: Int, replicaCount: Int, systemLimit: Int, chosenLimit: Int?) {
        self.residentBytes = residentBytes
        self.decodingBytes = decodingBytes
        self.replicaCount = replicaCount
        self.systemLimit = systemLimit
        self.chosenLimit = chosenLimit
    }

    package var limit: Int { min(systemLimit, chosenLimit ?? .max) }

    /// What the process uses, with the room for its snapshots and for its next start.
    ///
    /// The room for snapshots is 12.5 % more with 32 replicas, two thirds more with 6, and 100 % more with four or
    /// fewer.
    package var neededBytes: Int {
        let copyBytes = residentBytes * Self.copyCount / max(replicaCount, Self.copyCount)
        return residentBytes + copyBytes + decodingBytes
    }

    /// Whether freed memory that the allocator keeps could soon decide the level.
    package var isWorthTrimming: Bool { neededBytes >= limit / 100 * 60 }

    /// Whether a node accepts new idempotency keys. Refusing them would not help if something else fills the memory.
    package func hasRoom(besideKeyBytes keyBytes: Int, at level: MemoryLevel) -> Bool {
        level == .enough || keyBytes < limit / 16
    }

    /// A level ends below the mark at which it begins, so that it does not change with each measurement.
    package func level(after last: MemoryLevel) -> MemoryLevel {
        if residentBytes >= systemLimit / 100 * (last == .exhausted ? 85 : 90) { return .exhausted }
        return neededBytes >= limit / 100 * (last == .enough ? 80 : 75) ? .short : .enough
    }
}
