internal import Raft
internal import RaftPlatform

/// Runs a coder, which takes stack for each level of a value. One that is too deep for the calling thread is coded again
/// on a thread with a large stack, for which the caller waits.
///
/// - Parameter body: Gets the maximum depth, and throws ``Item/TooDeep`` above it.
func withEnoughStack<Value>(for kind: Item.Kind, _ body: (_ maximumDepth: Int) throws -> Value) throws -> Value {
    do { return try body(Item.usualDepth) } catch is Item.TooDeep where kind != .command {}
    var result: Result<Value, any Error>?
    let allowsBytes = DataForm.allowsBytes
    try onLargeStack {
        result = Result { try DataForm.$allowsBytes.withValue(allowsBytes) { try body(Item.greatestDepth) } }
    }
    return try result!.get()
}

/// A level takes up to about 4 KiB in a debug build. Only the pages that are used take memory.
private let stackBytes = Item.greatestDepth * (16 << 10)

private func onLargeStack(_ work: () -> Void) throws(RaftError) {
    // Unsafe: the thread gets a pointer to `work`, which is valid because the thread ends before this function does.
    let code = withoutActuallyEscaping(work) { work in
        var attributes = pthread_attr_t()
        pthread_attr_init(&attributes)
        defer { pthread_attr_destroy(&attributes) }
        pthread_attr_setstacksize(&attributes, stackBytes)
        let box = UnsafeMutablePointer<() -> Void>.allocate(capacity: 1)
        box.initialize(to: work)
        defer { box.deinitialize(count: 1).deallocate() }
        var thread = pthread_t()
        let code = pthread_create(
            &thread, &attributes,
            { box in
                box?.assumingMemoryBound(to: (() -> Void).self).pointee()
                return nil
            }, box)
        return code == 0 ? pthread_join(thread, nil) : code
    }
    guard code == 0 else {
        throw RaftError(.overloaded, "cannot start a thread for a deep value: \(String(cString: strerror(code)))")
    }
}
