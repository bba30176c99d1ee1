internal import Raft
internal import RaftStorage

/// The state of a ``SimulatedFileSystem``. It has the current content of each file and directory, and the durable one.
package struct SimulatedDisk {
    struct Write {
        var offset: Int
        var bytes: [UInt8]
    }

    struct Inode {
        var isDirectory: Bool
        var current: [UInt8] = []
        var durable: [UInt8] = []
        /// The writes since the last sync, in order. Nil means that the file was truncated to zero length.
        var pending: [Write?] = []
        var lockHolder: (lifetime: Int, file: ObjectIdentifier)?
    }

    package enum EmptySyncs: CaseIterable { case ofFiles, ofDirectories }

    /// A change of a name in a directory.
    enum NameChange {
        case add(String, Int)
        case remove(String)
        /// Renames a particular file. If another file had the old name before and was removed, a crash does not restore
        /// it because of this change.
        case rename(String, String, Int)
        /// Renames a directory with everything in it.
        case move(String, String)
    }

    static let sectorSize = 512

    var inodes: [Inode] = [Inode(isDirectory: true)]
    /// The number of the process that may use the files. It changes with every crash.
    var lifetime = 0
    var isStopped = false
    var remainingChanges: Int?
    /// The number of files that can still be created or renamed before everything stops, or nil for no limit.
    var remainingNames: Int?
    var changeCount = 0
    var capacity: Int?
    var faults: [(operation: SimulatedFileSystem.Operation, text: String)] = []
    /// Syncs that report success but do nothing, as with a disk that lies.
    package var emptySyncs: EmptySyncs?
    /// The state before each change, or nil if no history is recorded.
    private(set) var history: [SimulatedDisk]?
    /// A description of the last change. Set only while a history is recorded.
    package private(set) var lastChange = "nothing"

    private var names: [String: Int] = ["/": 0]
    private var durableNames: [String: Int] = ["/": 0]
    /// The name changes since the last sync of their directory, in order.
    private var pendingNames: [(directory: String, change: NameChange)] = []

    // MARK: Reading

    package init() {}

    func node(_ path: String) -> Inode? { names[path].map { inodes[$0] } }

    func file(_ path: String) -> Inode? { node(path).flatMap { $0.isDirectory ? nil : $0 } }

    func snapshot() -> [String: [UInt8]] {
        names.filter { !inodes[$0.value].isDirectory }.mapValues { inodes[$0].current }
    }

    func list(_ directory: String) throws(RaftError) -> [String] {
        try requireRunning()
        guard node(directory)?.isDirectory == true else { throw Self.failed("list", directory, "no such directory") }
        return names.keys.filter { $0 != "/" && Self.parent($0) == directory }.map { Self.name($0) }.sorted()
    }

    private static func parent(_ path: String) -> String {
        let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) ?? path.startIndex
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    private static func name(_ path: String) -> String {
        let slash = path.utf8.lastIndex(of: UInt8(ascii: "/"))!
        return String(path[path.utf8.index(after: slash)...])
    }

    private static func failed(_ operation: String, _ path: String, _ reason: String) -> RaftError {
        RaftError(.storage, "cannot \(operation) \(path): \(reason)")
    }

    var byteCount: Int { names.values.reduce(0) { $0 + inodes[$1].current.count } }

    var nameCount: Int { names.count }

    /// All paths in order, with the positions of their files in ``inodes``.
    var paths: [(path: String, inode: Int)] { names.sorted { $0.key < $1.key }.map { ($0.key, $0.value) } }

    var hasPendingNames: Bool { !pendingNames.isEmpty }

    var pendingNameCount: Int { pendingNames.count }

    // MARK: Writing

    func requireRunning(_ lifetime: Int? = nil) throws(RaftError) {
        guard !isStopped, lifetime ?? self.lifetime == self.lifetime else {
            throw RaftError(.storage, "the machine has stopped")
        }
    }

    /// Called once before every change.
    private mutating func beginChange(_ what: @autoclosure () -> String, _ lifetime: Int? = nil) throws(RaftError) {
        try requireRunning(lifetime)
        if let remaining = remainingChanges {
            guard remaining > 0 else {
                isStopped = true
                return try requireRunning()
            }
            remainingChanges = remaining - 1
        }
        if history != nil {
            note()
            lastChange = what()
        }
        changeCount += 1
    }

    mutating func beginHistory() { history = [] }

    /// Returns the state before each change since ``beginHistory()``, and the current one.
    mutating func endHistory() -> [SimulatedDisk] {
        note()
        defer { history = nil }
        return history ?? []
    }

    private mutating func note() {
        var copy = self
        copy.history = nil
        history?.append(copy)
    }

    private mutating func failIfAsked(_ operation: SimulatedFileSystem.Operation, _ path: String) throws(RaftError) {
        guard let position = faults.firstIndex(where: { $0.operation == operation && path.contains($0.text) }) else {
            return
        }
        faults.remove(at: position)
        throw Self.failed("\(operation)", path, "Input/output error (error 5)")
    }

    mutating func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> Int {
        try requireRunning()
        if let inode = names[path] {
            guard !inodes[inode].isDirectory else { throw Self.failed("open", path, "it is a directory") }
            if mode == .createEmpty, !inodes[inode].current.isEmpty {
                try beginChange("\(path) truncated to zero length")
                inodes[inode].current = []
                inodes[inode].pending.append(nil)
            }
            return inode
        }
        guard mode == .createOrKeep || mode == .createEmpty else { throw Self.failed("open", path, "no such file") }
        return try make(path, isDirectory: false)
    }

    mutating func makeDirectory(_ path: String) throws(RaftError) {
        guard names[path] == nil else { throw Self.failed("make directory", path, "it exists") }
        _ = try make(path, isDirectory: true)
    }

    private mutating func make(_ path: String, isDirectory: Bool) throws(RaftError) -> Int {
        let directory = Self.parent(path)
        guard node(directory)?.isDirectory == true else { throw Self.failed("make", path, "no such directory") }
        try beginChange("\(path) created")
        inodes.append(Inode(isDirectory: isDirectory))
        names[path] = inodes.count - 1
        pendingNames.append((directory, .add(path, inodes.count - 1)))
        noteName()
        return inodes.count - 1
    }

    mutating func rename(_ path: String, to newPath: String) throws(RaftError) {
        guard let inode = names[path] else { throw Self.failed("rename", path, "no such file") }
        try beginChange("\(path) renamed to \(Self.name(newPath))")
        if inodes[inode].isDirectory { return move(path, to: newPath) }
        names[path] = nil
        names[newPath] = inode
        pendingNames.append((Self.parent(path), .rename(path, newPath, inode)))
        noteName()
    }

    /// Pending changes are kept by path, so those in the directory become durable first.
    private mutating func move(_ path: String, to newPath: String) {
        func isInside(_ name: String) -> Bool { (name + "/").hasPrefix(path + "/") }
        for (directory, change) in pendingNames where isInside(directory) { apply(change) }
        pendingNames.removeAll { isInside($0.directory) }
        Self.move(path, to: newPath, in: &names)
        pendingNames.append((Self.parent(path), .move(path, newPath)))
        noteName()
    }

    private static func move(_ path: String, to newPath: String, in names: inout [String: Int]) {
        for name in names.keys.filter({ ($0 + "/").hasPrefix(path + "/") }) {
            names[newPath + name.dropFirst(path.count)] = names.removeValue(forKey: name)
        }
    }

    private mutating func noteName() {
        guard let remaining = remainingNames else { return }
        remainingNames = remaining > 1 ? remaining - 1 : nil
        if remaining <= 1 { isStopped = true }
    }

    mutating func remove(_ path: String) throws(RaftError) {
        guard names[path] != nil else { throw Self.failed("remove", path, "no such file") }
        if node(path)?.isDirectory == true, names.keys.contains(where: { $0.hasPrefix(path + "/") }) {
            throw Self.failed("remove", path, "it is not empty")
        }
        try beginChange("\(path) removed")
        names[path] = nil
        pendingNames.append((Self.parent(path), .remove(path)))
    }

    mutating func write(
        _ bytes: [UInt8], at offset: Int, of inode: Int, _ path: String, _ lifetime: Int
    ) throws(RaftError) {
        try beginChange("\(bytes.count) bytes written at \(offset) of \(path)", lifetime)
        try failIfAsked(.write, path)
        let growth = max(0, offset + bytes.count - inodes[inode].current.count)
        if let capacity, byteCount + growth > capacity {
            throw RaftError(
                .outOfSpace,
                "cannot write \(bytes.count) bytes at offset \(offset) of \(path): No space left on device (error 28)")
        }
        Self.put(bytes[...], at: offset, into: &inodes[inode].current)
        inodes[inode].pending.append(Write(offset: offset, bytes: bytes))
    }

    mutating func sync(_ inode: Int, _ path: String, _ lifetime: Int) throws(RaftError) {
        try beginChange("\(path) synced", lifetime)
        do throws(RaftError) { try failIfAsked(.sync, path) } catch {
            // Like Linux: the pages count as clean after a failed sync. They can be read, but no later sync writes
            // them.
            inodes[inode].pending = []
            throw error
        }
        if emptySyncs == .ofFiles { return }
        for write in inodes[inode].pending {
            if let write {
                Self.put(write.bytes[...], at: write.offset, into: &inodes[inode].durable)
            } else {
                inodes[inode].durable = []
            }
        }
        inodes[inode].pending = []
    }

    mutating func syncDirectory(_ path: String) throws(RaftError) {
        guard node(path)?.isDirectory == true else { throw Self.failed("sync directory", path, "no such directory") }
        try beginChange("directory \(path) synced")
        try failIfAsked(.sync, path)
        if emptySyncs == .ofDirectories { return }
        for (directory, change) in pendingNames where directory == path { apply(change) }
        pendingNames.removeAll { $0.directory == path }
    }

    private mutating func apply(_ change: NameChange) {
        switch change {
        case .add(let path, let inode): durableNames[path] = inode
        case .move(let path, let newPath): Self.move(path, to: newPath, in: &durableNames)
        case .remove(let path): durableNames[path] = nil
        case .rename(let path, let newPath, let inode):
            // A crash may lose the creation of this file, and the removal of another one with the same name.
            if durableNames[path] == inode { durableNames[path] = nil }
            durableNames[newPath] = inode
        }
    }

    private static func put(_ bytes: ArraySlice<UInt8>, at offset: Int, into image: inout [UInt8]) {
        let end = offset + bytes.count
        if image.count < end { image.append(contentsOf: [UInt8](repeating: 0, count: end - image.count)) }
        // Copied as memory: byte by byte, a page takes a millisecond in a debug build.
        image.withUnsafeMutableBytes { image in
            bytes.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: image[offset..<end]).copyMemory(from: $0)
            }
        }
    }

    // MARK: Faults

    mutating func damage(_ path: String, at offset: Int, mask: UInt8) {
        guard let inode = names[path], offset < inodes[inode].current.count else { return }
        inodes[inode].current[offset] ^= mask
        if offset < inodes[inode].durable.count { inodes[inode].durable[offset] ^= mask }
    }

    mutating func set(_ path: String, to bytes: [UInt8]?) {
        guard let bytes else {
            names[path] = nil
            durableNames[path] = nil
            return
        }
        inodes.append(Inode(isDirectory: false, current: bytes, durable: bytes))
        names[path] = inodes.count - 1
        durableNames[path] = inodes.count - 1
    }

    mutating func loseNames() {
        names = ["/": 0]
        durableNames = ["/": 0]
        pendingNames = []
    }

    mutating func erase() {
        for inode in inodes.indices {
            inodes[inode].current = []
            inodes[inode].durable = []
            inodes[inode].pending = []
        }
        isStopped = true
    }

    mutating func crash(using generator: inout some RandomNumberGenerator) {
        for inode in inodes.indices {
            for write in inodes[inode].pending { keepSome(of: write, in: inode, using: &generator) }
            inodes[inode].pending = []
            inodes[inode].lockHolder = nil
        }
        for (_, change) in pendingNames where Bool.random(using: &generator) { apply(change) }
        loseTheRest()
    }

    /// Completes a power failure: everything that is not durable is lost.
    private mutating func loseTheRest() {
        pendingNames = []
        // If the name of a directory is lost, so is its content.
        for path in durableNames.keys.sorted() where path != "/" && durableNames[Self.parent(path)] == nil {
            durableNames[path] = nil
        }
        names = durableNames
        for inode in inodes.indices { inodes[inode].current = inodes[inode].durable }
        beginLifetime()
    }

    /// Makes everything durable that was written.
    mutating func settle() {
        for inode in inodes.indices {
            for write in inodes[inode].pending { keep(.kept, of: write, in: inode) }
            inodes[inode].pending = []
        }
        for (_, change) in pendingNames { apply(change) }
        pendingNames = []
    }

    /// Simulates a power failure after which exactly these parts survive.
    package mutating func crash(leaving survivors: CrashSurvivors) {
        var outcomes = survivors.writes.makeIterator()
        for inode in inodes.indices {
            for write in inodes[inode].pending { keep(outcomes.next() ?? .lost, of: write, in: inode) }
            inodes[inode].pending = []
            inodes[inode].lockHolder = nil
        }
        for (isKept, (_, change)) in zip(survivors.names, pendingNames) where isKept { apply(change) }
        loseTheRest()
    }

    private mutating func keep(_ outcome: CrashSurvivors.WriteOutcome, of write: Write?, in inode: Int) {
        guard let write else {
            if outcome == .kept { inodes[inode].durable = [] }
            return
        }
        let all = 0..<write.bytes.count
        let parts: [Range<Int>]
        switch outcome {
        case .lost: parts = []
        case .kept: parts = [all]
        case .through(let count): parts = [0..<min(count, all.upperBound)]
        case .only(let part): parts = [part.clamped(to: all)]
        case .without(let part): parts = [0..<part.lowerBound, part.upperBound..<all.upperBound]
        case .zeros:
            let growth = write.offset + write.bytes.count - inodes[inode].durable.count
            if growth > 0 { inodes[inode].durable.append(contentsOf: [UInt8](repeating: 0, count: growth)) }
            parts = []
        }
        for part in parts where !part.isEmpty {
            Self.put(write.bytes[part], at: write.offset + part.lowerBound, into: &inodes[inode].durable)
        }
    }

    /// Starts with a new process. Clears all faults that the last one was waiting for, and invalidates its open files.
    package mutating func beginLifetime() {
        lifetime += 1
        isStopped = false
        remainingChanges = nil
        remainingNames = nil
        faults = []
    }

    private mutating func keepSome(of write: Write?, in inode: Int, using generator: inout some RandomNumberGenerator) {
        let outcome = UInt8.random(in: 0..<3, using: &generator)
        guard let write else {
            if outcome > 0 { inodes[inode].durable = [] }
            return
        }
        switch outcome {
        case 0: break
        case 1: Self.put(write.bytes[...], at: write.offset, into: &inodes[inode].durable)
        default:
            var start = 0
            while start < write.bytes.count {
                let sector = (write.offset + start) / Self.sectorSize
                let end = min((sector + 1) * Self.sectorSize - write.offset, write.bytes.count)
                if Bool.random(using: &generator) {
                    Self.put(write.bytes[start..<end], at: write.offset + start, into: &inodes[inode].durable)
                }
                start = end
            }
        }
    }
}
