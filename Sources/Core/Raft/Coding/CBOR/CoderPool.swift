/// The coders of one thread, which serve one value after another.
///
/// A coder may be used again only if nothing refers to it. Its containers hide who does, so the type of the value decides:
/// see ``TypeForm/isPlainData``. Coders are taken and given back like a stack.
///
/// So a value may keep its decoder or a container in a property, but not in a global or static variable.
struct CoderPool<Coder: AnyObject>: ~Copyable {
    /// A value that needs more coders at once gets new ones.
    private static var capacity: Int { 32 }

    private var coders = UniqueBuffer<Coder>()
    /// The number of coders that something may refer to. Lowering it gives the later ones back.
    var usedCount = 0
    /// Whether it keeps any coders.
    private(set) var isOpen: Bool

    init(isOpen: Bool) { self.isOpen = isOpen }

    /// - Parameter make: learns whether the new coder will be used again.
    @inline(__always)
    mutating func take(orMake make: (_ isPooled: Bool) -> Coder) -> Coder {
        guard isOpen else { return make(false) }
        defer { usedCount += 1 }
        if usedCount < coders.count { return coders[usedCount] }
        let isPooled = usedCount < Self.capacity
        let coder = make(isPooled)
        if isPooled { coders.append(coder) }
        return coder
    }

    /// Ends the cycles of references between the pool, its coders and their containers.
    mutating func close(_ detach: (Coder) -> Void) {
        isOpen = false
        while let coder = coders.popLast() { detach(coder) }
    }
}

/// The keyed containers that a pooled coder has made. The standard library needs 1,100 instructions to make one.
final class ContainerCache {
    /// Types of keys that share a slot replace each other.
    private static let slotCount = 31

    private let slots = UnsafeMutableBufferPointer<CachedContainer?>.allocate(capacity: slotCount)

    init() { slots.initialize(repeating: nil) }
    deinit { slots.deinitialize().deallocate() }

    @inline(__always)
    func entry(for keys: Any.Type, orMake make: () -> CachedContainer) -> CachedContainer {
        let id = ObjectIdentifier(keys)
        let slot = Int(UInt(bitPattern: id) % UInt(Self.slotCount))
        if let entry = slots[slot], entry.keys == id { return entry }
        let entry = make()
        slots[slot] = entry
        return entry
    }
}

/// A container for one type of keys, and the names that are known to be keys of that type.
class CachedContainer {
    private static let maximumNameBytes = 512

    fileprivate final let keys: ObjectIdentifier
    /// Each name follows a byte with its length.
    @exclusivity(unchecked) private final var names = UniqueBuffer<UInt8>()

    fileprivate init(keys: Any.Type) { self.keys = ObjectIdentifier(keys) }

    /// - Parameter cursor: where the search begins. Names come in the same order each time, so it usually ends there too.
    @inline(__always)
    final func knows(_ name: UnsafeBufferPointer<UInt8>, from cursor: inout Int) -> Bool {
        guard names.count > 0 else { return false }
        let first = cursor
        repeat {
            let range = cursor + 1..<cursor + 1 + Int(names[cursor])
            cursor = range.upperBound < names.count ? range.upperBound : 0
            if names.part(range).hasSameBytes(as: name) { return true }
        } while cursor != first
        return false
    }

    final func learn(_ name: UnsafeBufferPointer<UInt8>) {
        guard let length = UInt8(exactly: name.count), names.count < Self.maximumNameBytes else { return }
        names.append(length)
        names.append(copying: name)
    }
}

final class TypedContainer<Container>: CachedContainer {
    private let container: Container

    init(_ container: Container, keys: Any.Type) {
        self.container = container
        super.init(keys: keys)
    }

    /// Not inlined, because the object knows its type, which the caller would look up.
    @inline(never)
    func get() -> Container { container }
}
