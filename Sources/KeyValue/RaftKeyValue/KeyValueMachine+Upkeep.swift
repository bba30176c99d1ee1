internal import CLMDB
package import Raft
package import RaftKeyValueModel
internal import RaftPlatform

/// The sizes of a key-value state, in bytes.
package struct StateUsage: Hashable, Sendable {
    /// The size of the keys, values and leases, as it counts for the quota. It is the same on every member.
    package var byteCount = 0
    package var historyBytes = 0
    /// The size of the state's files on this member.
    package var fileBytes = 0
    package var keyCount = 0
    package var leaseCount = 0
    /// The quotas that members have announced.
    package var quotas: [MemberQuota] = []

    package init() {}

    /// The quota that applies; nil if there is none.
    package var quota: Int? { quotas.map { Int(clamping: $0.byteCount) }.min() }
    /// Whether writes are refused, unless they shrink the state.
    package var isFull: Bool { quota.map { byteCount >= $0 } ?? false }
}

/// What ``KeyValueMachine/maintain()`` remembers between calls.
struct Upkeep {
    /// The slow check, which one thread at a time advances.
    struct Check: Sendable {
        var progress = StateCheck()
        var isRunning = false
        /// The number of calls until the next pass begins.
        var pause = 0
    }
    let check = Locked(Check())
    /// The last applied entry at the last call.
    var applied: UInt64 = 0
    /// For how many calls in a row few commands were applied.
    var restCount = 0
    var isIdle: Bool { restCount > 0 }
    /// Whether commands are unlikely to wait for a copy of the index: after three quiet seconds, then once a minute.
    var hasTimeToCopy: Bool { restCount % 120 == 6 }
    /// The most that the index has needed since it was last copied.
    var neededIndexBytes: Int?

    /// With at most this many commands between two calls, the state counts as idle.
    static let idleCount: UInt64 = 100
    static let pauseCount = 600
    /// This much of the ``LocationJournal`` expires in a few milliseconds.
    static let journalStepBytes = 32 << 10
}

// Work that is no command. Call these methods within `RaftNode.read`.

extension KeyValueMachine {
    static let maximumBatchBytes = 64 << 20

    /// Limits what a batch of commands, and what long reads take of the disk. From then on, a batch that is too large or
    /// finds no room throws ``Raft/RunPostponed``. Call it before the node starts.
    package func limitWork(toBytes byteCount: Int) throws {
        sizes.workBytes = byteCount
        try opened().sizes = sizes
    }

    /// Reports why the space for committed commands is in use, now and at each change. Call it before the node starts.
    package func watchReserve(_ report: @escaping @Sendable (RaftError?) -> Void) {
        reserve.onChange = report
        if let shortage = reserve.shortage { report(shortage) }
    }

    /// How many bytes commands can still write, with the reserve.
    package var spareBytes: Int { reserve.spareBytes }

    package func usage() throws -> StateUsage {
        let environment = try opened()
        var usage = StateUsage()
        let head = environment.head
        usage.byteCount = head.quota == nil ? head.sum.byteCount + head.sum.indexBytes : head.usedBytes
        usage.historyBytes = environment.head.historyBytes
        usage.fileBytes = environment.files.byteCount + environment.index.mapBytes
        let transaction = try environment.reader()
        let databases = transaction.databases
        usage.quotas = try transaction.quotas()
        for keys in [databases.values, databases.longValues] {
            usage.keyCount += try transaction.table(keys).statistics().ms_entries
        }
        usage.leaseCount = try transaction.table(databases.leases).statistics().ms_entries
        return usage
    }

    /// Checks a part of the state for damage, and shrinks the index if much of it is unused. Call it about twice a
    /// second, followed by ``clean()``.
    package func maintain() throws {
        let applied = lastApplied?.index.rawValue ?? 0
        upkeep.restCount = applied &- upkeep.applied <= Upkeep.idleCount ? upkeep.restCount + 1 : 0
        upkeep.applied = applied
        noteSurvival(isChecked: upkeep.check.withLock { $0.pause > 0 })
        // This frees memory, and ranges are read faster without recent locations.
        if upkeep.isIdle { try opened().shortenJournal(byBytes: Upkeep.journalStepBytes) }
        try shrinkIndex()
        try beginCheck()
    }

    /// Gives back some disk space, in a few milliseconds.
    ///
    /// - Returns: whether there may be more to do.
    package func clean() throws -> Bool { try opened().clean(isIdle: upkeep.isIdle) }

    /// Reads the whole state, and verifies every checksum.
    ///
    /// - Throws: ``DamagedState``.
    package func verify() throws {
        try StateCheck.verifyAll(opened().reader(), opened().head)
        try snapshot().write { _ in }
    }

    private func beginCheck() throws {
        let isDue = upkeep.check.withLock { check in
            check.pause = max(0, check.pause - 1)
            return check.pause == 0 && !check.isRunning
        }
        guard isDue else { return }
        let view = try makeReadView()
        upkeep.check.withLock { $0.isRunning = true }
        let step = { @Sendable [check = upkeep.check] in
            defer { view.live.end() }
            var progress = check.withLock { $0.progress }
            // Damage raises the alarm, and a step whose view has ended is repeated.
            let hasEnded = try? view.read { try progress.step($0) }
            check.withLock { $0 = Upkeep.Check(progress: progress, pause: hasEnded == true ? Upkeep.pauseCount : 0) }
        }
        if let background { background.after(.zero, Block(step)) } else { step() }
    }

    /// Replaces the index with a copy once it needs a quarter of what it did, or at rest if reads or a large change have
    /// enlarged it. LMDB reuses free pages, but never returns them.
    private func shrinkIndex() throws {
        let (mapBytes, neededBytes) = (try opened().index.mapBytes, try opened().index.neededBytes())
        let most = max(upkeep.neededIndexBytes ?? mapBytes / 2, neededBytes)
        upkeep.neededIndexBytes = most
        // More than one step of growth, or the next write would bring the next copy.
        let isInflated = mapBytes - neededBytes > max(min(neededBytes, sizes.indexStepBytes) * 5 / 4, neededBytes / 2)
        let isDue = neededBytes < most / 4 || (isInflated && upkeep.hasTimeToCopy)
        guard mapBytes > 2 * sizes.initialMapBytes, isDue else { return }
        upkeep.neededIndexBytes = neededBytes
        let copy = directory + "/" + IndexFile.copyName
        try opened().detachViews()
        guard try opened().index.writeCopy(to: copy) else { return }
        try reopen {
            if rename(copy, directory + "/" + IndexFile.name) != 0 { unlink(copy) }
        }
    }
}
