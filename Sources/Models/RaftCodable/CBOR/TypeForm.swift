internal import Synchronization

/// How the coders treat a type that is no number or text.
enum TypeForm: UInt {
    /// By its own conformance.
    case own
    /// As bytes: Foundation's `Data`.
    case data
    /// A set or dictionary, which is sorted when it is encoded. Or `AnyHashable`, if a program has made it encodable: a
    /// number, text, set or dictionary in it is encoded as such.
    case cast

    private final class Slot: Sendable {
        /// The address of a type, with its form in the lowest two bits.
        let word = Atomic<UInt>(0)
    }

    /// A search for a conformance costs more than coding a small value. Types that share a slot replace each other.
    private static let slots = (0..<1021).map { _ in Slot() }

    init(of type: Any.Type) {
        let address = UInt(bitPattern: ObjectIdentifier(type))
        let place = Int(address % 1021)
        let word = Self.slots[place].word.load(ordering: .relaxed)
        if word & ~3 == address, let known = TypeForm(rawValue: word & 3) {
            self = known
        } else {
            let isCast = type is any HashOrdered.Type || type == AnyHashable.self
            self = isCast ? .cast : FoundationData.isData(type) ? .data : .own
            Self.slots[place].word.store(address | rawValue, ordering: .relaxed)
        }
    }
}
