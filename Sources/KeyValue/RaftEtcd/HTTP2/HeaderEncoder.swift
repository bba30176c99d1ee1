internal import NIOCore

/// The header fields or the trailers of a response.
enum ResponseFields: Equatable {
    /// The beginning of each successful gRPC call.
    case callHead
    /// Its end.
    case callSuccess
    case list([Field])

    struct Field: Equatable {
        let name: String
        let value: String
        init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }
}

/// Writes blocks of header fields (HPACK, RFC 7541).
///
/// The client's table gets the two fields that nearly all responses share. They then need one byte each, and the client
/// reads them without work. Everything else is written as it is.
struct HeaderEncoder {
    private static let tableSize = 4096
    private static let type = ResponseFields.Field("content-type", "application/grpc")
    private static let success = ResponseFields.Field("grpc-status", "0")
    /// The first index after the fields that both sides know from the beginning.
    private static let firstIndex: UInt8 = 62

    private var usesTable = true
    /// Whether the client must still be told that the table is no longer used.
    private var mustEmptyTable = false
    private var hasType = false
    private var hasSuccess = false

    /// What ``write(_:into:)`` writes for the head and the trailers of a call; nil unless both are in the client's table.
    var shortestCall: (head: UInt16, success: UInt8)? {
        usesTable && hasSuccess ? (0x8880 | UInt16(Self.firstIndex + 1), 0x80 | Self.firstIndex) : nil
    }

    /// The client has limited the size of the table. It never has to be as large as the client allows.
    mutating func limitTable(to size: Int) {
        guard usesTable, size < Self.tableSize else { return }
        usesTable = false
        mustEmptyTable = true
    }

    mutating func write(_ fields: ResponseFields, into buffer: inout ByteBuffer) {
        if mustEmptyTable {
            mustEmptyTable = false
            buffer.writeInteger(0x20, as: UInt8.self)
        }
        switch fields {
        case .callHead:
            // The status 200 is known from the beginning.
            buffer.writeInteger(0x88, as: UInt8.self)
            if usesTable, hasType {
                buffer.writeInteger(0x80 | (Self.firstIndex + (hasSuccess ? 1 : 0)))
            } else {
                write(Self.type, into: &buffer, isKept: usesTable)
                hasType = usesTable
            }
        case .callSuccess:
            if usesTable, hasSuccess {
                buffer.writeInteger(0x80 | Self.firstIndex)
            } else {
                // The order in the table must be the one above.
                let isKept = usesTable && hasType
                write(Self.success, into: &buffer, isKept: isKept)
                hasSuccess = isKept
            }
        case .list(let fields): for field in fields { write(field, into: &buffer, isKept: false) }
        }
    }

    private func write(_ field: ResponseFields.Field, into buffer: inout ByteBuffer, isKept: Bool) {
        buffer.writeInteger(isKept ? 0x40 : 0, as: UInt8.self)
        for text in [field.name, field.value] {
            Self.write(length: text.utf8.count, into: &buffer)
            buffer.writeString(text)
        }
    }

    private static func write(length: Int, into buffer: inout ByteBuffer) {
        guard length >= 0x7F else {
            buffer.writeInteger(UInt8(truncatingIfNeeded: length))
            return
        }
        buffer.writeInteger(0x7F, as: UInt8.self)
        var rest = length - 0x7F
        while rest >= 0x80 {
            buffer.writeInteger(UInt8(truncatingIfNeeded: rest & 0x7F) | 0x80)
            rest >>= 7
        }
        buffer.writeInteger(UInt8(truncatingIfNeeded: rest))
    }
}
