package import CProtobufC

/// Calls `body` with two byte fields that refer to the arrays without a copy. They are valid only within `body`;
/// protobuf-c only reads them while packing.
package func withFields<Result>(
    _ first: [UInt8], _ second: [UInt8], _ body: (ProtobufCBinaryData, ProtobufCBinaryData) -> Result
) -> Result {
    func field(_ bytes: UnsafeBufferPointer<UInt8>) -> ProtobufCBinaryData {
        ProtobufCBinaryData(len: bytes.count, data: UnsafeMutablePointer(mutating: bytes.baseAddress))
    }
    return first.withUnsafeBufferPointer { first in
        second.withUnsafeBufferPointer { second in body(field(first), field(second)) }
    }
}
