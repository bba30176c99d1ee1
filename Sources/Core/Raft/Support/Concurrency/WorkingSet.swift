internal import DequeModule
internal import RaftPlatform

/// The memory that most steps of a node use.
///
/// Among a thousand busy groups, little of a node stays in the processor's cache between its steps. A step would wait for
/// one object after another; asked for together, they arrive together.
///
/// Unsafe code: the addresses are only hints to the processor and are never read, so they may outlive their objects.
struct WorkingSet {
    private static let maximumPartBytes = 3072
    private static let cacheLineBytes = 64
    /// What precedes the elements of an array.
    private static let arrayHeaderBytes = 32

    private var parts: [(address: Int, byteCount: Int)] = []
    /// How many of them are needed to take a message that causes no step.
    private var entranceCount = 0
    /// The newest entries, which are elsewhere after each write.
    var newest: (bytes: Int, offsets: Int, slot: Int) = (0, 0, 0)

    mutating func endEntrance() { entranceCount = parts.count }

    /// - Parameter objects: each must be on the heap.
    mutating func add(_ objects: AnyObject...) {
        for object in objects {
            let address = Unmanaged.passUnretained(object).toOpaque()
            add(Int(bitPattern: address), byteCount: raft_allocated_size(address))
        }
    }

    /// Of an empty array it takes the room for two elements, because queues are empty between steps.
    mutating func add<Element>(storageOf array: [Element]) {
        guard array.capacity > 0 else { return }
        add(
            array.withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) } - Self.arrayHeaderBytes,
            byteCount: Self.arrayHeaderBytes + max(array.count, min(array.capacity, 2)) * MemoryLayout<Element>.stride)
    }

    /// Takes the beginning of a queue that is usually short.
    mutating func add<Element>(storageOf queue: Deque<Element>) {
        // A deque is one reference, and does not show its storage in another way.
        let address = withUnsafeBytes(of: queue) { $0.loadUnaligned(as: Int.self) }
        add(address, byteCount: Self.cacheLineBytes + MemoryLayout<Element>.stride)
    }

    private mutating func add(_ address: Int, byteCount: Int) {
        let offset = address & (Self.cacheLineBytes - 1)
        parts.append((address - offset, offset + min(byteCount, Self.maximumPartBytes)))
    }

    func prefetch(isForStep: Bool) {
        if isForStep { parts.withUnsafeBytes { raft_prefetch($0.baseAddress, $0.count) } }
        for at in 0..<(isForStep ? parts.count : entranceCount) { prefetch(parts[at].address, parts[at].byteCount) }
        guard isForStep else { return }
        prefetch(newest.bytes - Self.arrayHeaderBytes, 2 * Self.cacheLineBytes)
        prefetch(newest.offsets - Self.arrayHeaderBytes, 2 * Self.cacheLineBytes)
        prefetch(newest.slot, 2 * Self.cacheLineBytes)
    }

    private func prefetch(_ address: Int, _ byteCount: Int) {
        if address > 0 { raft_prefetch(UnsafeRawPointer(bitPattern: address), byteCount) }
    }
}
