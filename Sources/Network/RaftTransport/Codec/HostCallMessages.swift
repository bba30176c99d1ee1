internal import CProtobufC
internal import CRaftProtos

/// `raft.host.v1.MoveTicket`.
struct MoveTicket: Hashable {
    let number: UInt64

    init(number: UInt64) { self.number = number }

    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        number = try ProtobufCodec.decode(bytes, unpack: raft__host__v1__move_ticket__unpack) { $0.pointee.number }
    }

    var encoded: [UInt8] {
        var message = Raft__Host__V1__MoveTicket()
        raft__host__v1__move_ticket__init(&message)
        message.number = number
        return ProtobufCodec.encode(message)
    }
}

/// `raft.host.v1.ReleaseResponse`.
package struct ReleaseResponse: Hashable, Sendable {
    package let outline: [UInt8]

    package init(outline: [UInt8]) { self.outline = outline }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        outline = try ProtobufCodec.decode(
            bytes, budget: bytes.count + 4096, unpack: raft__host__v1__release_response__unpack
        ) {
            ProtobufCodec.bytes($0.pointee.outline)
        }
    }

    package var encoded: [UInt8] {
        var message = Raft__Host__V1__ReleaseResponse()
        raft__host__v1__release_response__init(&message)
        return ProtobufCodec.lending(outline) {
            message.outline = $0
            return ProtobufCodec.encode(message)
        }
    }
}

/// `raft.host.v1.MarksResponse`.
package struct MarksResponse: Hashable, Sendable {
    package let marks: [UInt8]

    package init(marks: [UInt8]) { self.marks = marks }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        marks = try ProtobufCodec.decode(
            bytes, budget: bytes.count + 4096, unpack: raft__host__v1__marks_response__unpack
        ) {
            ProtobufCodec.bytes($0.pointee.marks)
        }
    }

    package var encoded: [UInt8] {
        var message = Raft__Host__V1__MarksResponse()
        raft__host__v1__marks_response__init(&message)
        return ProtobufCodec.lending(marks) {
            message.marks = $0
            return ProtobufCodec.encode(message)
        }
    }
}
