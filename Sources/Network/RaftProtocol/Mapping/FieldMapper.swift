package import RaftTransport

/// Copies properties to the fields of a generated struct, or back. See ``MappedMessage``.
package final class FieldMapper {
    package typealias Pointer<Pointee> = UnsafeMutablePointer<Pointee>?

    let isDecoding: Bool
    /// Outgoing messages are limited before they are built.
    private let arena = MessageArena(budget: .max)
    /// Set it to make decoding fail.
    package var refusal: RPCStatus?

    init(isDecoding: Bool) { self.isDecoding = isDecoding }

    package func callAsFunction<Value: FieldValue>(_ value: inout Value, _ field: inout Value.Field) {
        if isDecoding { value = Value(field: field) } else { field = value.field(in: arena) }
    }

    /// For a value that is no mutable property. Returns the field while decoding, and `value` while encoding.
    package func value<Value: FieldValue>(_ value: Value, _ field: inout Value.Field) -> Value {
        var value = value
        self(&value, &field)
        return value
    }

    package func clamped<Value: BinaryInteger, Field: BinaryInteger>(_ value: Value, _ field: inout Field) -> Value {
        if !isDecoding { field = Field(clamping: value) }
        return Value(clamping: field)
    }

    func milliseconds(_ time: Duration, _ field: inout UInt64) -> Duration {
        .milliseconds(value(time.milliseconds, &field))
    }

    func nanoseconds(_ time: Duration?, _ field: inout UInt64) -> Duration? {
        value(time.map(wireNanoseconds), &field).map(duration(wireNanoseconds:))
    }

    func list<Value: FieldValue>(_ values: inout [Value], _ first: inout Pointer<Value.Field>, _ count: inout Int) {
        if isDecoding {
            values = UnsafeBufferPointer(start: first, count: count).map(Value.init(field:))
        } else {
            (first, count) = (arena.list(values.map { $0.field(in: arena) }), values.count)
        }
    }

    package func message<Value: MappedMessage>(_ value: inout Value?, _ field: inout Pointer<Value.Fields>) {
        if isDecoding {
            value = field.map { Value(fields: $0.pointee, self) }
        } else {
            field = value.map { arena.one($0.fields(self)) }
        }
    }

    package func messages<Value: MappedMessage>(
        _ values: inout [Value], _ first: inout Pointer<Pointer<Value.Fields>>, _ count: inout Int
    ) {
        if isDecoding {
            values = UnsafeBufferPointer(start: first, count: count).compactMap { $0?.pointee }.map {
                Value(fields: $0, self)
            }
        } else {
            (first, count) = (arena.repeated(values.map { $0.fields(self) }), values.count)
        }
    }
}
