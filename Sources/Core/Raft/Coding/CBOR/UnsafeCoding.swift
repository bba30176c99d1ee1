internal import RaftPlatform

// The unsafe casts and buffers of the coders. Casts and the bookkeeping of `Array` would take much of their time.
// Nothing here relies on its callers: every type and every index is checked.

/// Returns a value as the type that it has. Unlike `as!`, it costs nothing in generic code.
@inline(__always)
package func exactCast<Value, Same>(_ value: Value, as _: Same.Type = Same.self) -> Same {
    precondition(Value.self == Same.self)
    return unsafeBitCast(value, to: Same.self)
}

/// An array with a single owner, which therefore needs no reference counting and no test for uniqueness.
struct UniqueBuffer<Element>: ~Copyable {
    // Invariant: `start` has room for `capacity` elements, and the first `count` are initialized. It is nil only without room.
    private var start: UnsafeMutablePointer<Element>?
    private(set) var capacity = 0
    private(set) var count = 0

    deinit { start?.deinitialize(count: count).deallocate() }

    @inline(__always)
    private func address(_ index: Int) -> UnsafeMutablePointer<Element> {
        precondition(UInt(bitPattern: index) < UInt(bitPattern: count))
        return start! + index
    }

    @inline(__always)
    subscript(index: Int) -> Element {
        get { address(index).pointee }
        set { address(index).pointee = newValue }
    }

    /// Valid until the buffer changes.
    @inline(__always)
    func part(_ range: Range<Int>) -> UnsafeBufferPointer<Element> {
        precondition(range.lowerBound >= 0 && range.upperBound <= count)
        return UnsafeBufferPointer(start: start?.advanced(by: range.lowerBound), count: range.count)
    }

    @inline(__always)
    mutating func reserve(_ more: Int) { if more > capacity - count { grow(by: more) } }

    @inline(never)
    private mutating func grow(by more: Int) {
        // The C library has a fast path for blocks up to about 1 KiB.
        capacity = max(count + more, 2 * capacity, 960 / MemoryLayout<Element>.stride)
        let larger = UnsafeMutablePointer<Element>.allocate(capacity: capacity)
        if let start {
            // In steps, so that a large buffer is not in memory twice.
            let stepCount = max(1, Pages.stepBytes / MemoryLayout<Element>.stride)
            var movedCount = 0
            while count - movedCount > stepCount {
                (larger + movedCount).moveInitialize(from: start + movedCount, count: stepCount)
                Pages.release(
                    UnsafeRawBufferPointer(start: start + movedCount, count: stepCount * MemoryLayout<Element>.stride))
                movedCount += stepCount
            }
            (larger + movedCount).moveInitialize(from: start + movedCount, count: count - movedCount)
            start.deallocate()
        }
        start = larger
    }

    @inline(__always)
    mutating func append(_ element: Element) {
        reserve(1)
        (start! + count).initialize(to: element)
        count += 1
    }

    /// Keeps the capacity.
    @inline(__always)
    mutating func removeAll() {
        start?.deinitialize(count: count)
        count = 0
    }

    /// Keeps the capacity.
    mutating func removeAll(from index: Int) {
        precondition(index >= 0 && index <= count)
        start?.advanced(by: index).deinitialize(count: count - index)
        count = index
    }

    @inline(__always)
    mutating func popLast() -> Element? {
        guard count > 0 else { return nil }
        defer { count -= 1 }
        return address(count - 1).move()
    }
}

/// An array of a fixed size that can be changed through a constant, so that no access needs a check for exclusivity.
struct FixedBuffer<Element>: ~Copyable {
    private let elements: UnsafeMutableBufferPointer<Element>

    init(repeating element: Element, count: Int) {
        elements = .allocate(capacity: count)
        elements.initialize(repeating: element)
    }

    deinit { elements.deinitialize().deallocate() }

    @inline(__always)
    subscript(index: Int) -> Element {
        get { address(index).pointee }
        nonmutating set { address(index).pointee = newValue }
    }

    @inline(__always)
    private func address(_ index: Int) -> UnsafeMutablePointer<Element> {
        precondition(UInt(bitPattern: index) < UInt(bitPattern: elements.count))
        return elements.baseAddress! + index
    }
}

/// Returns parts of a buffer to the system. An allocator could only take back the whole buffer, and might keep it.
private enum Pages {
    /// Less is not worth a system call.
    static var minimumBytes: Int { 16 << 10 }
    /// How much is copied before its source is released.
    static var stepBytes: Int { 1 << 20 }

    /// Releases the pages that lie wholly within the memory. It stays valid, and may read as zeros.
    static func release(_ memory: UnsafeRawBufferPointer) {
        let mask = UInt(sysconf(Int32(_SC_PAGESIZE))) - 1
        let start = (UInt(bitPattern: memory.baseAddress) + mask) & ~mask
        let end = (UInt(bitPattern: memory.baseAddress) + UInt(memory.count)) & ~mask
        // If it fails, the pages only stay in memory.
        if start < end { _ = madvise(UnsafeMutableRawPointer(bitPattern: start), Int(end - start), MADV_DONTNEED) }
    }
}

extension UniqueBuffer<UInt8> {
    @inline(__always)
    mutating func append(copying bytes: UnsafeBufferPointer<UInt8>) {
        guard let source = bytes.baseAddress, !bytes.isEmpty else { return }
        reserve(bytes.count)
        (start! + count).initialize(from: source, count: bytes.count)
        count += bytes.count
    }

    @inline(__always)
    mutating func append(_ range: Range<Int>, of other: borrowing Self) { append(copying: other.part(range)) }

    mutating func append(contentsOf bytes: ArraySlice<UInt8>) { bytes.withUnsafeBufferPointer { append(copying: $0) } }

    @inline(__always)
    mutating func append(utf8 text: String) {
        var text = text
        text.withUTF8 { append(copying: $0) }
    }

    func copy(_ range: Range<Int>, to bytes: inout [UInt8]) { bytes.append(contentsOf: part(range)) }

    /// Gives up the memory of a part. Its bytes have any value afterwards.
    func discard(_ range: Range<Int>) { Pages.release(UnsafeRawBufferPointer(part(range))) }

    /// - Parameter discarding: Whether to discard the part in the other buffer, so that a large one is not in memory twice.
    @inline(__always)
    mutating func append(_ range: Range<Int>, of other: borrowing Self, discarding: Bool) {
        guard range.count >= Pages.minimumBytes, discarding else { return append(range, of: other) }
        reserve(range.count)
        other.drain(range) { append(copying: $0) }
    }

    /// Appends a part to an array, and discards it here.
    @inline(__always)
    func move(_ range: Range<Int>, to bytes: inout [UInt8]) {
        if range.count < Pages.stepBytes { return copy(range, to: &bytes) }
        bytes.reserveCapacity(bytes.count + range.count)
        drain(range) { bytes.append(contentsOf: $0) }
    }

    @inline(never)
    private func drain(_ range: Range<Int>, into append: (UnsafeBufferPointer<UInt8>) -> Void) {
        for first in stride(from: range.lowerBound, to: range.upperBound, by: Pages.stepBytes) {
            let step = first..<Swift.min(first + Pages.stepBytes, range.upperBound)
            append(part(step))
            discard(step)
        }
    }

    @inline(__always)
    func isASCII(_ range: Range<Int>) -> Bool { part(range).isASCII }

    /// Replaces what is not UTF-8.
    func text(_ range: Range<Int>) -> String { String(decoding: part(range), as: UTF8.self) }

    /// Compares two parts lexicographically. The result is negative if the first precedes the second, and 0 if they are equal.
    @inline(__always)
    func compare(_ a: Range<Int>, _ b: Range<Int>) -> Int { part(a).compare(to: part(b)) }
}

extension ArraySlice<UInt8> {
    @inline(__always)
    private func withPart<Value>(_ range: Range<Int>, _ body: (UnsafeBufferPointer<UInt8>) -> Value) -> Value {
        precondition(range.lowerBound >= startIndex && range.upperBound <= endIndex)
        let start = range.lowerBound - startIndex
        return withUnsafeBufferPointer { body(UnsafeBufferPointer(rebasing: $0[start..<start + range.count])) }
    }

    @inline(__always)
    func withIndexedBytes<Value>(_ body: (IndexedBytes) throws -> Value) rethrows -> Value {
        try withUnsafeBufferPointer { try body(IndexedBytes(bytes: $0, start: startIndex)) }
    }
}

/// The bytes of a slice under the slice's own indexes, without its reference counting.
struct IndexedBytes {
    fileprivate let bytes: UnsafeBufferPointer<UInt8>
    fileprivate let start: Int

    @inline(__always)
    subscript(place: Int) -> UInt8 { self[place..<place + 1][0] }

    @inline(__always)
    subscript(range: Range<Int>) -> UnsafeBufferPointer<UInt8> {
        precondition(range.lowerBound >= start && range.upperBound - start <= bytes.count)
        return UnsafeBufferPointer(start: bytes.baseAddress?.advanced(by: range.lowerBound - start), count: range.count)
    }
}

// The standard library compares bytes one by one, and retains an array for each slice of it.
extension ArraySlice<UInt8> {
    package func has(_ bytes: [UInt8], at range: Range<Int>) -> Bool {
        withPart(range) { part in bytes.withUnsafeBufferPointer { part.hasSameBytes(as: $0) } }
    }

    package func has(prefix: [UInt8]) -> Bool {
        count >= prefix.count && has(prefix, at: startIndex..<startIndex + prefix.count)
    }

    package func has(utf8 text: String, at range: Range<Int>) -> Bool {
        var text = text
        return text.withUTF8 { bytes in withPart(range) { $0.hasSameBytes(as: bytes) } }
    }

    /// Nil unless the part is UTF-8.
    package func text(at range: Range<Int>) -> String? {
        // `init(validating:as:)` is not specialized, and looks up types for each call. A repair changes the bytes.
        withPart(range) { bytes in
            var text = String(decoding: bytes, as: UTF8.self)
            return text.withUTF8 { $0.hasSameBytes(as: bytes) } ? text : nil
        }
    }
}

extension UnsafeBufferPointer<UInt8> {
    package func hasSameBytes(as other: Self) -> Bool {
        guard count == other.count else { return false }
        guard let start = baseAddress, let otherStart = other.baseAddress else { return true }
        return memcmp(start, otherStart, count) == 0
    }

    @inline(__always)
    var isASCII: Bool {
        let raw = UnsafeRawBufferPointer(self)
        // The last word overlaps the one before, which saves a loop over single bytes.
        var bits: UInt64
        if count >= 8 {
            bits = raw.loadUnaligned(fromByteOffset: count - 8, as: UInt64.self)
            var place = 0
            while place + 8 < count {
                bits |= raw.loadUnaligned(fromByteOffset: place, as: UInt64.self)
                place += 8
            }
        } else if count >= 4 {
            bits = UInt64(
                raw.loadUnaligned(as: UInt32.self) | raw.loadUnaligned(fromByteOffset: count - 4, as: UInt32.self))
        } else {
            bits = isEmpty ? 0 : UInt64(self[0] | self[count / 2] | self[count - 1])
        }
        return bits & 0x8080_8080_8080_8080 == 0
    }

    @inline(__always)
    func compare(to other: Self) -> Int {
        // The keys of a large dictionary often begin alike. For the short ones of a struct, the call would cost more.
        if count >= 16, other.count >= 16, let start = baseAddress, let otherStart = other.baseAddress {
            let order = Int(memcmp(start, otherStart, Swift.min(count, other.count)))
            return order == 0 ? count - other.count : order
        }
        for place in 0..<Swift.min(count, other.count) where self[place] != other[place] {
            return Int(self[place]) - Int(other[place])
        }
        return count - other.count
    }
}
