/// Marks a property that `CodingKeys` leaves out on purpose, such as a cache or a setting of this process.
///
/// ```swift
/// private enum CodingKeys: CodingKey { case total }
/// var total = 0
/// @Local var isVerbose = false
/// ```
///
/// A node does not start with an unmarked `var` that is `Codable` and that decoding neither reads nor rebuilds.
///
/// A state machine's own local properties keep the values with which the node was started when it restores a snapshot. Those
/// of an actor or of a nested value get their default whenever it is decoded, on each member at another time. So no reply and
/// no stored value may depend on them.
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
protocol LocalMark {}

extension Local: LocalMark {}
