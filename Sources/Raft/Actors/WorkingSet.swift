internal import CThreads

/// The memory that most steps of a node use.
///
/// Among a thousand busy groups, little of a node stays in the processor's cache between its steps. A step would wait for
/// one object after another; asked for together, they arrive together.
///
/// Unsafe code: the addresses are only hints to the processor and are never read, so they may outlive their objects.
struct WorkingSet {
    private static let maximumPartBytes = 2048
    private static let cacheLineBytes = 64
    /// What precedes the elements of an array.
    private static let arrayHeaderBytes = 32

    private var parts: [(address: Int, byteCount: Int)] = []

    /// - Parameter objects: each must be on the heap.
    mutating func add(_ objects: AnyObject...) {
        for object in objects {
            let address = Unmanaged.passUnretained(object).toOpaque()
            add(Int(bitPattern: address), byteCount: raft_allocated_size(address))
        }
    }

    /// Of an empty array it takes the room for one element, because queues are empty between steps.
    mutating func add<Element>(storageOf array: [Element]) {
        guard array.capacity > 0 else { return }
        add(
            array.withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) } - Self.arrayHeaderBytes,
            byteCount: Self.arrayHeaderBytes + max(array.count, 1) * MemoryLayout<Element>.stride)
    }

    private mutating func add(_ address: Int, byteCount: Int) {
        let offset = address & (Self.cacheLineBytes - 1)
        parts.append((address - offset, offset + min(byteCount, Self.maximumPartBytes)))
    }

    func prefetch() { for part in parts { raft_prefetch(UnsafeRawPointer(bitPattern: part.address), part.byteCount) } }
}
