/// What the header fields of a request say about a gRPC call.
struct CallHeaders: Equatable {
    var method = ""
    /// The path with the query.
    var path = ""
    /// How the client's messages are compressed.
    var encoding = "identity"
    /// The `grpc-timeout` field as it was sent.
    var timeoutText: String?
    /// Whether the node must know a leader (etcd's `WithRequireLeader`).
    var requiresLeader = false
    /// Whether this is a gRPC call, and not a request for a page.
    var isCall = false

    /// - Parameter name: in lower case.
    mutating func add(_ name: String, _ value: String) {
        switch name {
        case ":method": method = value
        case ":path": path = value
        case "content-type": isCall = value.hasPrefix("application/grpc") && !value.hasPrefix("application/grpc-web")
        case "grpc-encoding": encoding = value
        case "grpc-timeout": timeoutText = value
        case "hasleader", "grpc-metadata-hasleader": requiresLeader = value == "true"
        default: break
        }
    }

    /// Returns the duration of a `grpc-timeout` field: up to eight digits and a unit. Nil if it is something else.
    static func timeout(_ text: String) -> Duration? {
        let digits = text.utf8.dropLast()
        guard (1...8).contains(digits.count), digits.allSatisfy({ 0x30...0x39 ~= $0 }) else { return nil }
        let count = digits.reduce(0) { $0 * 10 + Int64($1 - 0x30) }
        return switch text.utf8.last {
        case UInt8(ascii: "H"): .seconds(count * 3600)
        case UInt8(ascii: "M"): .seconds(count * 60)
        case UInt8(ascii: "S"): .seconds(count)
        case UInt8(ascii: "m"): .milliseconds(count)
        case UInt8(ascii: "u"): .microseconds(count)
        case UInt8(ascii: "n"): .nanoseconds(count)
        default: nil
        }
    }
}

/// The encoding of the `grpc-message` field: bytes that are not printable ASCII, and the percent sign, become `%XX`.
package enum PercentEncoding {
    private static let digits = Array("0123456789ABCDEF".utf8)

    static func encode(_ text: String) -> String {
        guard text.utf8.contains(where: { !isPlain($0) }) else { return text }
        var bytes: [UInt8] = []
        for byte in text.utf8 {
            if isPlain(byte) {
                bytes.append(byte)
            } else {
                bytes += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func isPlain(_ byte: UInt8) -> Bool { 0x20...0x7E ~= byte && byte != UInt8(ascii: "%") }
}
