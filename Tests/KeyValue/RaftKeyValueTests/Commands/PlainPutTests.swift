import CKeyValueProtos
import CProtobufC
import Raft
import Testing

@testable import RaftKeyValue

@Suite("The hand-written encoding of puts")
struct PlainPutTests {
    private static let sizes = [0, 1, 16, 127, 128, 300, 16_383, 16_384, 70_000]

    /// The command as protobuf-c encodes it.
    private func packed(_ key: [UInt8], _ value: [UInt8], revision: UInt64 = 0) -> [UInt8] {
        var message = Raft__Storage__V1__KeyValueCommand()
        raft__storage__v1__key_value_command__init(&message)
        message.kind = RAFT__STORAGE__V1__KEY_VALUE_COMMAND__KIND__KIND_PUT
        message.compact_through = revision
        var (key, value) = (key, value)
        return key.withUnsafeMutableBufferPointer { key in
            value.withUnsafeMutableBufferPointer { value in
                message.key = ProtobufCBinaryData(len: key.count, data: key.baseAddress)
                message.value = ProtobufCBinaryData(len: value.count, data: value.baseAddress)
                return [UInt8](
                    unsafeUninitializedCapacity: raft__storage__v1__key_value_command__get_packed_size(&message)
                ) { room, count in
                    count = raft__storage__v1__key_value_command__pack(&message, room.baseAddress)
                }
            }
        }
    }

    @Test("A put has the same bytes as with protobuf-c", arguments: sizes)
    func bytes(size: Int) throws {
        for keySize in [1, 200] {
            let (key, value) = ([UInt8](repeating: 7, count: keySize), [UInt8](repeating: 0xFF, count: size))
            let command = KeyValueCommand.put(key: key, value: value)
            var bytes: [UInt8] = [9]
            command.encode(into: &bytes)
            #expect(bytes.dropFirst() == packed(key, value)[...])
            #expect(try KeyValueCommand(decoding: bytes.dropFirst()) == command)
            let direct = key.withUnsafeBytes { key in
                value.withUnsafeBytes { StoreCommand.encodedPut(key: key, value: $0) }
            }
            #expect(direct == packed(key, value))
        }
    }

    @Test("Other valid encodings of a put are accepted, and invalid ones are refused")
    func others() throws {
        let command = KeyValueCommand.put(key: [5], value: [6])
        // The value comes before the key, and a length is encoded in more bytes than necessary.
        #expect(try KeyValueCommand(decoding: [0x1A, 1, 6, 0x12, 1, 5, 0x08, 1]) == command)
        #expect(try KeyValueCommand(decoding: [0x08, 1, 0x12, 0x81, 0, 5, 0x1A, 1, 6]) == command)
        let whole = packed([5], [6, 7, 8])
        // The first 2 and the first 5 bytes are complete commands with fewer fields.
        for count in 1..<whole.count where ![2, 5].contains(count) {
            #expect(throws: RaftError.self, "cut to \(count)") { try KeyValueCommand(decoding: whole[..<count]) }
        }
        // A field that a put does not allow, an unknown field, and a length beyond the end.
        #expect(throws: RaftError.self) { try KeyValueCommand(decoding: packed([5], [6], revision: 1)[...]) }
        #expect(throws: RaftError.self) { try KeyValueCommand(decoding: whole + [0x78, 1]) }
        #expect(throws: RaftError.self) {
            try KeyValueCommand(decoding: [0x08, 1, 0x12, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 1])
        }
    }
}
