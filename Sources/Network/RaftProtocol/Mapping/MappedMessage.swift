internal import CProtobufC
internal import CRaftProtos
package import RaftTransport

/// A message that pairs its properties with the fields of a generated struct once, for both encoding and decoding.
///
/// The messages of every read and write avoid this generic code.
package protocol MappedMessage: Sendable {
    associatedtype Fields
    static var format: MessageFormat<Self, Fields> { get }

    /// Passes each property and its field to `field`. Encoding calls this on a copy.
    mutating func map(_ message: inout Fields, _ field: FieldMapper)
}

package struct MessageFormat<Value: Sendable, Fields>: Sendable {
    fileprivate let initialize: @Sendable (UnsafeMutablePointer<Fields>?) -> Void
    let blank: Value
    fileprivate let budget: Int

    /// - Parameters:
    ///   - initialize: the generated function, such as `raft__admin__v1__peer__init`.
    ///   - blank: the value that decoding fills in.
    ///   - budget: the maximum memory of the unpacked message in bytes.
    package init(
        _ initialize: @escaping @Sendable (UnsafeMutablePointer<Fields>?) -> Void, _ blank: Value, budget: Int = 4096
    ) {
        (self.initialize, self.blank, self.budget) = (initialize, blank, budget)
    }
}

/// Returns a generated struct with default values.
func emptyMessage<Fields>(_ initialize: (UnsafeMutablePointer<Fields>?) -> Void) -> Fields {
    withUnsafeTemporaryAllocation(of: Fields.self, capacity: 1) {
        initialize($0.baseAddress)
        return $0[0]
    }
}

extension MappedMessage {
    package func encoded() -> [UInt8] {
        withExtendedLifetime(FieldMapper(isDecoding: false)) { ProtobufCodec.encode(fields($0)) }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        let mapper = FieldMapper(isDecoding: true)
        // Every generated struct begins with a `ProtobufCMessage`.
        let base = withUnsafeBytes(of: emptyMessage(Self.format.initialize)) { $0.load(as: ProtobufCMessage.self) }
        self = try ProtobufCodec.decode(
            bytes, budget: Self.format.budget, unpack: { protobuf_c_message_unpack(base.descriptor, $0, $1, $2) },
            { Self(fields: UnsafeRawPointer($0).load(as: Fields.self), mapper) })
        if let refusal = mapper.refusal { throw refusal }
    }

    /// The result points into the mapper's memory.
    func fields(_ mapper: FieldMapper) -> Fields {
        var (value, message) = (self, emptyMessage(Self.format.initialize))
        value.map(&message, mapper)
        return message
    }

    init(fields: Fields, _ mapper: FieldMapper) {
        var message = fields
        self = Self.format.blank
        map(&message, mapper)
    }
}
