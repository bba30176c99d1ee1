internal import Synchronization

/// How the coders treat a type. A search for a conformance costs more than coding a small value, so each type is looked at once.
struct TypeForm {
    enum Coding {
        /// By its own conformance.
        case own
        /// As bytes: Foundation's `Data`.
        case data
        /// A set or dictionary, which is sorted when it is encoded. Or `AnyHashable`, if a program has made it encodable: a
        /// number, text, set or dictionary in it is encoded as such.
        case cast
        /// By its own conformance, unless it is NaN: Foundation's `Decimal`, or a struct that holds only that.
        case decimal
    }

    private struct Record {
        let type: ObjectIdentifier
        let coding: Coding
        let isPlainData: Bool
        let direct: DirectForm
        let collection: (any LargeCollection.Type)?
    }

    /// Records are never freed, like the descriptions of their types. Objects would cost all threads a shared count.
    private static let records = Locked<[ObjectIdentifier: UnsafePointer<Record>]>([:])
    /// Types that share a slot replace each other there.
    private nonisolated(unsafe) static let slots: UnsafePointer<Atomic<UnsafePointer<Record>?>> = {
        let slots = UnsafeMutablePointer<Atomic<UnsafePointer<Record>?>>.allocate(capacity: slotCount)
        for place in 0..<slotCount { (slots + place).initialize(to: Atomic(nil)) }
        return UnsafePointer(slots)
    }()
    private static var slotCount: Int { 1021 }

    private let record: UnsafePointer<Record>

    var coding: Coding { record.pointee.coding }
    /// Whether no value of the type has room for a coder or a container.
    var isPlainData: Bool { record.pointee.isPlainData }
    var direct: DirectForm { record.pointee.direct }
    /// The type itself, if it is an array, a set or a dictionary that can be decoded.
    var collection: (any LargeCollection.Type)? { record.pointee.collection }

    @inline(__always)
    init(of type: Any.Type) {
        let slot = Self.slots + Int(UInt(bitPattern: ObjectIdentifier(type)) % UInt(Self.slotCount))
        if let known = slot.pointee.load(ordering: .acquiring), known.pointee.type == ObjectIdentifier(type) {
            record = known
        } else {
            record = Self.record(of: type)
            slot.pointee.store(record, ordering: .releasing)
        }
    }

    @inline(never)
    private static func record(of type: Any.Type) -> UnsafePointer<Record> {
        let id = ObjectIdentifier(type)
        if let known = records.withLock({ $0[id] }) { return known }
        // Outside the lock, because a collection asks for the form of its elements.
        let isPlainData = TypeShape.isPlainData(type)
        let direct = isPlainData ? DirectForm(of: type) : .none
        let collection = type as? any LargeCollection.Type
        let record = Record(
            type: id, coding: coding(of: type, direct), isPlainData: isPlainData, direct: direct, collection: collection
        )
        return records.withLock { records in
            if let known = records[id] { return known }
            let stored = UnsafeMutablePointer<Record>.allocate(capacity: 1)
            stored.initialize(to: record)
            records[id] = UnsafePointer(stored)
            return UnsafePointer(stored)
        }
    }

    private static func isDecimal(_ type: Any.Type) -> Bool {
        type is any SignedNumeric.Type && ReadableType(type) == .decimal
    }

    private static func coding(of type: Any.Type, _ direct: DirectForm) -> Coding {
        if case .data = direct { return .data }
        if type is any HashOrdered.Type || type == AnyHashable.self { return .cast }
        if isDecimal(type) { return .decimal }
        // A wrapper may pass its encoder to the number, which then meets no container.
        let fields = TypeField.Kind(of: type) == .structure ? TypeField.all(of: type) : []
        return fields.count == 1 && isDecimal(fields[0].type) ? .decimal : .own
    }
}
