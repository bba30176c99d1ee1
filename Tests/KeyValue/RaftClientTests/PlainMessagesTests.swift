import CKeyValueProtos
import CProtobufC
import Raft
import RaftKeyValueModel
import RaftTransport
import Testing

@testable import RaftClient

/// Compares our hand-written encoding with protobuf-c, which other programs use for this protocol.
@Suite("The hand-written encoding of common messages")
struct PlainMessagesTests {
    private static let numbers: [UInt64] = [0, 1, 127, 128, 300, 1 << 35, .max]

    private func data(_ bytes: UnsafeMutableBufferPointer<UInt8>) -> ProtobufCBinaryData {
        ProtobufCBinaryData(len: bytes.count, data: bytes.baseAddress)
    }

    @Test("A put request is encoded and decoded like protobuf-c does", arguments: [0, 1, 130, 20_000])
    func put(size: Int) throws {
        var (key, value) = ([UInt8](repeating: 1, count: 16), [UInt8](repeating: 0xEE, count: size))
        for forwards in [false, true] {
            let request = PutRequest(key: key, value: value, forwards: forwards)
            var message = Raft__Client__V1__PutRequest()
            raft__client__v1__put_request__init(&message)
            message.forward = forwards ? 1 : 0
            let packed = key.withUnsafeMutableBufferPointer { key in
                value.withUnsafeMutableBufferPointer { value in
                    message.key = data(key)
                    message.value = data(value)
                    return ProtobufCodec.encode(message)
                }
            }
            #expect(request.encoded() == packed)
            #expect(try PutRequest(decoding: packed) == request)
        }
        let session = SessionRequest(session: SessionID(3), sequence: 4, lowestUnanswered: 2)
        let request = PutRequest(key: key, value: value, session: session)
        #expect(try PutRequest(decoding: request.encoded()) == request)
    }

    @Test("A put result is encoded and decoded like protobuf-c does", arguments: numbers)
    func result(number: UInt64) throws {
        for previous in Self.numbers {
            var message = Raft__Client__V1__PutResponse()
            raft__client__v1__put_response__init(&message)
            message.revision = number
            message.previous_revision = previous
            let result = PutResult(revision: number, previousRevision: previous == 0 ? nil : previous)
            #expect(result.encoded() == ProtobufCodec.encode(message))
            #expect(try PutResult(decoding: result.encoded()) == result)
        }
    }

    @Test("A get request is encoded and decoded like protobuf-c does, with every consistency")
    func get() throws {
        var key: [UInt8] = [1, 2, 3]
        for consistency: Consistency in [
            .linearizable, .lease, .noOlderThan(.milliseconds(300)), .atLeast(revision: 1 << 40), .local,
        ] {
            let request = GetRequest(key: key, consistency: consistency)
            #expect(try GetRequest(decoding: request.encoded()) == request)
        }
        var message = Raft__Client__V1__GetRequest()
        raft__client__v1__get_request__init(&message)
        message.consistency = RAFT__CLIENT__V1__CONSISTENCY__AT_LEAST
        message.bound = 300
        let packed = key.withUnsafeMutableBufferPointer { key in
            message.key = data(key)
            return ProtobufCodec.encode(message)
        }
        #expect(GetRequest(key: key, consistency: .atLeast(revision: 300)).encoded() == packed)
    }

    @Test("A get result is encoded and decoded like protobuf-c does", arguments: numbers)
    func found(number: UInt64) throws {
        var value = [UInt8](repeating: 3, count: Int(number % 1000))
        let entry = KeyValue(
            key: [1], value: value, revision: number, created: 5, version: number, lease: number == 0 ? nil : number)
        var message = Raft__Client__V1__GetResponse()
        raft__client__v1__get_response__init(&message)
        message.found = 1
        message.revision = number
        message.created_revision = 5
        message.version = number
        message.lease = number
        let packed = value.withUnsafeMutableBufferPointer { value in
            message.value = data(value)
            return ProtobufCodec.encode(message)
        }
        #expect(GetResponse(found: entry).encoded() == packed)
        #expect(try GetResponse(decoding: packed, key: [1]) == GetResponse(found: entry))
        #expect(try GetResponse(decoding: GetResponse(found: nil).encoded(), key: [1]).found == nil)
    }

    @Test("Damaged messages are refused")
    func damage() {
        let bytes = PutRequest(key: [1, 2], value: [3, 4]).encoded()
        #expect(throws: RPCStatus.self) { try PutRequest(decoding: Array(bytes.dropLast())) }
        #expect(throws: RPCStatus.self) { try PutResult(decoding: [0x08, 0xFF]) }
        #expect(throws: RPCStatus.self) { try GetResponse(decoding: [0x12, 5, 1], key: [1]) }
    }
}
