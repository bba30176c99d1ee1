/// Marks a property that `CodingKeys` leaves out on purpose, such as a cache, an index or a setting of this process.
///
/// ```swift
/// private enum CodingKeys: CodingKey { case total }
/// var total = 0
/// @Local var isVerbose = false
/// ```
///
/// A node does not start with an unmarked `var` that is `Codable` or plain data, unless it finds that decoding reads or rebuilds
/// it. It looks for that with made-up values, so a property that is rebuilt only from special ones needs the mark too.
///
/// A restore keeps what `init(from:)` rebuilds. Otherwise a state machine's own local properties keep the values with which the
/// node was started, if they are `Codable` or plain values, and the machine has no `localProperties()`. Those of an actor or of
/// a nested value get their default whenever it is decoded, on each member at another time, so no reply and no stored value may
/// depend on them.
@propertyWrapper
public struct Local<Value> {
    /// The value of the property.
    public var wrappedValue: Value

    /// Called by the compiler, with the property's initial value.
    public init(wrappedValue: Value) { self.wrappedValue = wrappedValue }
}

extension Local: Sendable where Value: Sendable {}
extension Local: Equatable where Value: Equatable {}
extension Local: Hashable where Value: Hashable {}

/// Any ``Local``.
protocol LocalMark {
    /// Nil unless the value can be encoded.
    var encodedValue: [UInt8]? { get }
}

extension Local: LocalMark {
    var encodedValue: [UInt8]? { (wrappedValue as? any Encodable).flatMap { try? CodedValue.message($0) } }
}
