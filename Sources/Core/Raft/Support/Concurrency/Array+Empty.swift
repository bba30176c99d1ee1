extension Array {
    /// Removes all elements and keeps the storage. Faster than `removeAll(keepingCapacity:)` for a few elements, and
    /// most steps have only one message.
    @inline(__always)
    mutating func empty() {
        guard count <= 4 else { return removeAll(keepingCapacity: true) }
        while !isEmpty { removeLast() }
    }
}
