internal import Synchronization

/// How the coders treat a type that is no number or text.
struct TypeForm {
    enum Coding: UInt {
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

    private final class Slot: Sendable {
        /// The address of a type, with its form in the lowest three bits.
        let word = Atomic<UInt>(0)
    }

    /// A search for a conformance costs more than coding a small value. Types that share a slot replace each other.
    private static let slots = (0..<1021).map { _ in Slot() }

    let coding: Coding
    /// Whether no value of the type has room for a coder or a container.
    let isPlainData: Bool

    init(of type: Any.Type) {
        let address = UInt(bitPattern: ObjectIdentifier(type))
        let place = Int(address % 1021)
        let word = Self.slots[place].word.load(ordering: .relaxed)
        if word & ~7 == address, let known = Coding(rawValue: word & 3) {
            coding = known
            isPlainData = word & 4 != 0
        } else {
            coding = Self.coding(of: type)
            isPlainData = TypeShape.isPlainData(type)
            Self.slots[place].word.store(address | coding.rawValue | (isPlainData ? 4 : 0), ordering: .relaxed)
        }
    }

    private static func isDecimal(_ type: Any.Type) -> Bool {
        type is any SignedNumeric.Type && ReadableType(type) == .decimal
    }

    private static func coding(of type: Any.Type) -> Coding {
        if type is any HashOrdered.Type || type == AnyHashable.self { return .cast }
        if isDecimal(type) { return .decimal }
        // A wrapper may pass its encoder to the number, which then meets no container.
        let fields = TypeField.Kind(of: type) == .structure ? TypeField.all(of: type) : []
        if fields.count == 1, isDecimal(fields[0].type) { return .decimal }
        return FoundationData.isData(type) ? .data : .own
    }
}
