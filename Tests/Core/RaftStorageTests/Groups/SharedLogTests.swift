import Raft
import TestSupport
import Testing

@testable import RaftSimulation
@testable import RaftStorage

/// What a shared log holds, without any of its code.
private struct Contents: Equatable {
    struct Replica: Equatable {
        var incarnation: Incarnation
        var term = Term(0)
        var purged = LogID.zero
        var ids: [LogID] = []
        var payloads: [[UInt8]] = []
        var last: LogID { ids.last ?? purged }
    }
    var replicas: [String: Replica] = [:]
    var tombstones: [String: Tombstone] = [:]
}

private final class OpenSharedLog {
    let scheduler = Scheduler(seed: 1)
    let log: SharedLog

    init(_ disk: any StorageFileSystem) throws {
        var random = RandomSource(seed: 1)
        let loop = SimulatedLoop(scheduler: scheduler, lifetime: ProcessLifetime(node: 1), latency: 1...1, seed: 1)
        let directory = try DataDirectory.open(
            "/data", cluster: "test", node: 1, mode: .create, fileSystem: disk, using: &random)
        log = try SharedLog(directory: directory, maximumBytes: 32 << 10, loop: loop, disk: loop, preparation: nil)
        try log.open(.init(failed: { _ in }, crowded: { _ in }))
    }

    deinit { log.close() }

    /// On a full disk the log tries again for ever.
    func settle() {
        let end = scheduler.now + .seconds(3)
        while scheduler.now < end, scheduler.step() {}
    }

    /// Begins a replica, and appends entries to it one by one.
    func fill(_ replica: UInt64, count: UInt64, size: Int, purges: Bool = false) {
        let incarnation = Incarnation(rawValue: replica)
        log.begin(incarnation, of: "g\(replica)", founding: nil) { _ in }
        for index in 1...count {
            var builder = EntryBatch.Builder(first: LogIndex(index), term: 1)
            builder.append(.command, [UInt8](repeating: 7, count: size))
            let batch = builder.finish()!
            ReplicaStore(log, incarnation).write([.append(batch)] + (purges ? [.purge(through: batch.last)] : [])) {
                _ in
            }
            settle()
        }
    }

    func read() throws -> Contents {
        var contents = Contents(tombstones: log.contents.tombstones)
        for (incarnation, header) in log.contents.replicas {
            let store = ReplicaStore(log, incarnation)
            let found = try store.open()
            var replica = Contents.Replica(
                incarnation: incarnation, term: found.hardState.currentTerm, purged: found.purged)
            while replica.last.index < found.last.index {
                let batch = try store.read(from: replica.last.index.next, through: found.last.index, maximumBytes: 2000)
                for position in 0..<batch.count {
                    replica.ids.append(batch[position].id)
                    replica.payloads.append(Array(batch[position].payload))
                }
            }
            guard replica.last == found.last else {
                throw Unexpected("the entries end at \(replica.last), not \(found.last)")
            }
            contents.replicas[header.name] = replica
        }
        return contents
    }
}

/// Writes to a few groups at once. One of them stays quiet after its first entries, so that it is copied.
private final class Script {
    let disk = SimulatedFileSystem()
    let open: OpenSharedLog
    /// The contents after each record, with the numbers of changes of the disk when it was written and acknowledged.
    private(set) var steps: [(contents: Contents, written: Int, acknowledged: Int)] = [(Contents(), 0, 0)]
    private var contents = Contents()
    private var random: RandomSource

    init(seed: UInt64) throws {
        random = RandomSource(seed: seed)
        open = try OpenSharedLog(disk)
        disk.settle()
    }

    func run(passes: Int) {
        for pass in 0..<passes {
            let (first, written, acknowledged) = (steps.count, disk.changeCount, Locked(0))
            for name in ["a", "b", "c", "quiet", "gone"] where pass < 4 || name.count == 1 && random.next() % 3 > 0 {
                change(name, deletes: name == "gone" && pass == 3) { [disk] _ in
                    acknowledged.withLock { $0 = disk.changeCount }
                }
                steps.append((contents, written, 0))
            }
            open.settle()
            for at in first..<steps.count { steps[at].acknowledged = acknowledged.withLock { $0 } }
        }
    }

    private func change(_ name: String, deletes: Bool, _ done: @escaping SharedLog.Completion) {
        guard var replica = contents.replicas[name] else {
            let incarnation = Incarnation(rawValue: random.next())
            (contents.replicas[name], contents.tombstones[name]) = (.init(incarnation: incarnation), nil)
            return open.log.begin(incarnation, of: name, founding: nil, completion: done)
        }
        let operation: LogOperation
        let kind = name.count == 1 ? random.next() % 24 : 23
        if deletes || kind == 0 {
            (contents.replicas[name], contents.tombstones[name]) = (nil, deletes ? .deleted : .left)
            return open.log.end(replica.incarnation, of: name, deletes ? .deleted : .left, completion: done)
        }
        let count = Int(random.next() % UInt64(replica.ids.count + 1))
        switch kind {
        case 1, 2:
            replica.term = Term(replica.term.rawValue + 1)
            operation = .hardState(HardState(currentTerm: replica.term))
        case 3, 4:
            replica.ids.removeLast(count)
            replica.payloads.removeLast(count)
            operation = .truncate(through: replica.last)
        case 5...8 where count > 0:
            replica.purged = replica.ids[count - 1]
            replica.ids.removeFirst(count)
            replica.payloads.removeFirst(count)
            operation = .purge(through: replica.purged)
        case 9:
            replica.purged = LogID(term: replica.last.term, index: replica.last.index.advanced(by: 3))
            (replica.ids, replica.payloads) = ([], [])
            operation = .reset(to: replica.purged)
        default:
            var builder = EntryBatch.Builder(
                first: replica.last.index.next, term: replica.term, reservingBytes: 0, count: 3)
            for _ in 0...random.next() % 3 {
                replica.ids.append(LogID(term: replica.term, index: replica.last.index.next))
                replica.payloads.append(
                    [UInt8](repeating: UInt8(truncatingIfNeeded: random.next()), count: Int(random.next() % 300)))
                builder.append(.command, replica.payloads[replica.payloads.count - 1])
            }
            operation = .append(builder.finish()!)
        }
        contents.replicas[name] = replica
        ReplicaStore(open.log, replica.incarnation).write([operation], completion: done)
    }

    var hasCleaned: Bool { disk.contents(of: "/data/log/" + Segment.name(of: 3)) == nil }
}

/// Runs a check in the middle of the disk loop's work, where another thread could read.
private final class WatchedRemovals: StorageFileSystem, @unchecked Sendable {
    // @unchecked: a test uses it on one thread only.
    let disk = SimulatedFileSystem()
    var onRemoval = {}

    func remove(_ path: String) throws(RaftError) {
        try disk.remove(path)
        onRemoval()
    }

    var processID: Int { disk.processID }
    func kind(of path: String) throws(RaftError) -> FileKind? { try disk.kind(of: path) }
    func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile { try disk.open(path, mode) }
    func rename(_ path: String, to newPath: String) throws(RaftError) { try disk.rename(path, to: newPath) }
    func list(_ directory: String) throws(RaftError) -> [String] { try disk.list(directory) }
    func makeDirectory(_ path: String) throws(RaftError) { try disk.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(RaftError) { try disk.syncDirectory(path) }
}

@Suite("The log that the groups of a host share", .heavy)
struct SharedLogTests {
    private final class Writer: SkippableCompletion {
        let isAwaited: Bool

        init(isAwaited: Bool) { self.isAwaited = isAwaited }
        func succeedIfUnawaited() -> Bool { !isAwaited }
    }

    @Test("Only a write that succeeds, and that nobody awaits, ends without its completion")
    func skippedCompletion() throws {
        let disk = SimulatedFileSystem()
        let open = try OpenSharedLog(disk)
        open.fill(1, count: 1, size: 10)
        let store = ReplicaStore(open.log, Incarnation(rawValue: 1))
        let completed = Locked<[LogIndex]>([])
        func write(_ index: LogIndex, size: Int = 10, isAwaited: Bool) {
            let batch = entries(index, term: 1, sizes: [size])
            store.write([.append(batch)], skippable: Writer(isAwaited: isAwaited)) { _ in
                completed.withLock { $0.append(index) }
            }
        }
        write(2, isAwaited: false)
        open.settle()
        write(3, isAwaited: true)
        open.settle()
        // These two share a sync.
        write(4, isAwaited: false)
        write(5, isAwaited: true)
        open.settle()
        #expect(try open.read().replicas["g1"]?.ids.count == 5)
        disk.limitCapacity(disk.byteCount)
        write(6, size: 100_000, isAwaited: false)
        open.settle()
        #expect(completed.withLock { $0 } == [3, 4, 5, 6])
    }

    @Test("Records in the wrong order make a read fail, and never return other entries")
    func wrongOrder() throws {
        let (open, replica) = (try OpenSharedLog(SimulatedFileSystem()), Incarnation(rawValue: 7))
        open.log.begin(replica, of: "g", founding: nil) { _ in }
        open.settle()
        let store = ReplicaStore(open.log, replica)
        for index in [2, 1, 2] as [LogIndex] { try store.write([.append(entries(index, term: 1, sizes: [10]))]) }
        #expect(throws: RaftError.self) { try store.read(from: 1, through: 2, maximumBytes: 1) }
    }

    @Test(
        "After a power cut at any moment, it has what was acknowledged, and takes more", arguments: [1, 2] as [UInt64])
    func crashStates(seed: UInt64) throws {
        let script = try Script(seed: seed)
        let first = script.disk.changeCount
        script.disk.beginHistory()
        script.run(passes: 90)
        #expect(script.hasCleaned)
        var seen: Set<[Int]> = []
        for (offset, moment) in script.disk.endHistory().enumerated() {
            let least = try #require(script.steps.lastIndex { $0.acknowledged <= first + offset })
            let allowed = script.steps[least...].prefix { $0.written <= first + offset }.map(\.contents)
            let settled = moment.settledHashes
            for survivors in moment.survivors {
                var image = moment
                image.crash(leaving: survivors)
                guard seen.insert([image.imageHash(settled), least]).inserted else { continue }
                let disk = SimulatedFileSystem(image)
                var open = try OpenSharedLog(disk)
                var found = try open.read()
                try #require(allowed.contains(found), "after \(moment.lastChange), with \(survivors)")
                guard seen.count % 8 == 0 else { continue }
                open.log.end(nil, of: "later", .deleted) { _ in }
                open.settle()
                found.tombstones["later"] = .deleted
                disk.killProcess()
                open = try OpenSharedLog(disk)
                try #require(try open.read() == found)
            }
        }
        #expect(seen.count > 500)
    }

    @Test("A segment stays if the disk has no room for the copies of its entries")
    func fullDisk() throws {
        let watched = WatchedRemovals()
        let (disk, open) = (watched.disk, try OpenSharedLog(watched))
        open.fill(1, count: 6, size: 2500)
        open.fill(2, count: 40, size: 2500)
        // Another program takes whatever becomes free.
        watched.onRemoval = { disk.limitCapacity(disk.byteCount) }
        open.log.end(Incarnation(rawValue: 2), of: "g2", .deleted) { _ in }
        open.settle()
        disk.killProcess()
        disk.limitCapacity(nil)
        let found = try OpenSharedLog(disk).read()
        #expect(found.tombstones["g2"] == .deleted)
        #expect(found.replicas["g1"]?.ids.count == 6)
    }

    @Test("A log that is mostly dead frees itself on a full disk")
    func reserve() throws {
        let disk = SimulatedFileSystem()
        let open = try OpenSharedLog(disk)
        open.fill(1, count: 2, size: 2500)
        open.fill(2, count: 40, size: 2500)
        let full = disk.byteCount
        disk.limitCapacity(full)
        open.log.end(Incarnation(rawValue: 2), of: "g2", .deleted) { _ in }
        open.settle()
        open.fill(3, count: 4, size: 2500)
        #expect(try open.read().replicas.mapValues(\.ids.count) == ["g1": 2, "g3": 4])
        #expect(disk.byteCount < full / 2)
    }

    @Test("A record whose entries are partly purged and otherwise truncated does not stop the cleaning")
    func purgedAndTruncated() throws {
        let disk = SimulatedFileSystem()
        let (open, replica, id) = (try OpenSharedLog(disk), Incarnation(rawValue: 1), LogID(term: 1, index: 1))
        open.log.begin(replica, of: "g1", founding: nil) { _ in }
        open.settle()
        var builder = EntryBatch.Builder(first: 1, term: 1)
        for _ in 1...2 { builder.append(.command, [1] as [UInt8]) }
        let appends = builder.finish().map { [LogOperation.append($0)] } ?? []
        try ReplicaStore(open.log, replica).write(appends + [.purge(through: id), .truncate(through: id)])
        open.fill(2, count: 60, size: 2500, purges: true)
        disk.killProcess()
        #expect(try OpenSharedLog(disk).log.contents.replicas.map(\.1.last.index) == [1, 60])
    }

    @Test("Entries can be read while their segment is removed")
    func readDuringCleaning() throws {
        let disk = WatchedRemovals()
        let open = try OpenSharedLog(disk)
        open.fill(1, count: 3, size: 100)
        var counts: Set<Int?> = []
        disk.onRemoval = { [weak open] in
            if let open { counts.insert(try? open.read().replicas["g1"]?.ids.count) }
        }
        open.fill(2, count: 30, size: 2500, purges: true)
        #expect(counts == [3])
    }

    @Test("The room of a deleted group is freed without further writes", arguments: [1000, 40_000])
    func shrinking(size: Int) throws {
        let disk = SimulatedFileSystem()
        let open = try OpenSharedLog(disk)
        open.fill(1, count: UInt64(400_000 / size), size: size)
        open.log.end(Incarnation(rawValue: 1), of: "g1", .deleted) { _ in }
        open.settle()
        #expect(disk.byteCount < 100_000)
    }

    @Test("A flipped bit is refused, stops one replica, or changes nothing", .exhaustive)
    func bitFlips() throws {
        let script = try Script(seed: 3)
        script.run(passes: 90)
        script.disk.beginHistory()
        let image = try #require(script.disk.endHistory().last)
        var (refusedCount, confinedCount, harmlessCount) = (0, 0, 0)
        for (path, bytes) in image.snapshot() where path.hasPrefix("/data/log/") {
            for offset in stride(from: 0, to: bytes.count, by: 29) {
                let disk = SimulatedFileSystem(image)
                disk.killProcess()
                disk.damage(path, at: offset, mask: 1 << (offset % 8))
                do {
                    let open = try OpenSharedLog(disk)
                    var (found, expected) = (try open.read(), script.steps.last?.contents)
                    if let name = found.replicas.first(where: { open.log.damage(of: $0.value.incarnation) != nil })?.key
                    {
                        (found.replicas[name], expected!.replicas[name]) = (nil, nil)
                        confinedCount += 1
                    } else if open.log.log.damage != nil {
                        harmlessCount += 1
                    }
                    try #require(found == expected, "byte \(offset) of \(path)")
                } catch let error as RaftError {
                    #expect(error.code == .corrupt, "\(error)")
                    refusedCount += 1
                }
            }
        }
        #expect(refusedCount > 10 && confinedCount > 10 && harmlessCount > 300)
    }
}
