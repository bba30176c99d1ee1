package import CRaftProtos
package import Raft
package import RaftTransport

/// A value that fits into one field of a generated struct.
package protocol FieldValue: Equatable {
    associatedtype Field
    /// The value of a missing field. It stands for nil in an optional property.
    static var missing: Self { get }
    init(field: Field)
    func field(in arena: borrowing MessageArena) -> Field
}

extension Optional: FieldValue where Wrapped: FieldValue {
    package static var missing: Self { nil }
    package init(field: Wrapped.Field) {
        let value = Wrapped(field: field)
        self = value == Wrapped.missing ? nil : value
    }
    package func field(in arena: borrowing MessageArena) -> Wrapped.Field { (self ?? Wrapped.missing).field(in: arena) }
}

extension Bool: FieldValue {
    package static var missing: Bool { false }
    package init(field: protobuf_c_boolean) { self = field != 0 }
    package func field(in _: borrowing MessageArena) -> protobuf_c_boolean { self ? 1 : 0 }
}

extension String: FieldValue {
    package static var missing: String { "" }
    package init(field: UnsafeMutablePointer<CChar>?) { self = ProtobufCodec.string(field) }
    package func field(in arena: borrowing MessageArena) -> UnsafeMutablePointer<CChar>? { arena.string(self) }
}

extension [UInt8]: FieldValue {
    package static var missing: [UInt8] { [] }
    package init(field: ProtobufCBinaryData) { self = ProtobufCodec.bytes(field) }
    package func field(in arena: borrowing MessageArena) -> ProtobufCBinaryData { arena.bytes(self) }
}

extension FieldValue where Self: BinaryInteger {
    package static var missing: Self { 0 }
    package init(field: Self) { self = field }
    package func field(in _: borrowing MessageArena) -> Self { self }
}

extension UInt64: FieldValue { package typealias Field = UInt64 }
extension UInt32: FieldValue { package typealias Field = UInt32 }
extension Int64: FieldValue { package typealias Field = Int64 }

/// An id or an index.
package protocol NumberValue: FieldValue where Field == UInt64 {
    init(_ rawValue: UInt64)
    var rawValue: UInt64 { get }
}

extension NumberValue {
    package static var missing: Self { Self(0) }
    package init(field: UInt64) { self.init(field) }
    package func field(in _: borrowing MessageArena) -> UInt64 { rawValue }
}

extension NodeID: NumberValue {}
extension Term: NumberValue {}
extension LogIndex: NumberValue {}
extension SessionID: NumberValue {}
