internal import NIOHTTP1

/// The request line and the header fields of a request.
package struct HTTPHead: Sendable {
    static let maximumBytes = 64 << 10

    package let method: String
    /// The path and the query, still percent-encoded.
    package let target: String
    private let fields: HTTPHeaders

    init(_ head: HTTPRequestHead) {
        method = head.method.rawValue
        target = Self.pathAndQuery(of: head.uri)
        fields = head.headers
    }

    /// Returns one value for each line with this name, in any case.
    package func values(of name: String) -> [String] { fields[name].map(Self.trimmed) }

    /// The name of each line, as it was sent.
    package var names: [String] { fields.map(\.name) }

    var byteCount: Int { fields.reduce(target.utf8.count) { $0 + $1.name.utf8.count + $1.value.utf8.count } }

    /// Blanks around a value are no part of it (RFC 9110 §5.5). The parser removes only those in front.
    static func trimmed(_ value: String) -> String {
        var bytes = value.utf8[...]
        while bytes.last == UInt8(ascii: " ") || bytes.last == UInt8(ascii: "\t") { bytes.removeLast() }
        return bytes.endIndex == value.endIndex ? value : String(decoding: bytes, as: UTF8.self)
    }

    /// A server must also accept a whole URL (RFC 9112 §3.2.2).
    private static func pathAndQuery(of target: String) -> String {
        guard target.utf8.first != UInt8(ascii: "/"),
            let scheme = ["http://", "https://"].first(where: { target.lowercased().hasPrefix($0) })
        else { return target }
        let rest = target.utf8.dropFirst(scheme.utf8.count).drop { $0 != UInt8(ascii: "/") && $0 != UInt8(ascii: "?") }
        return String(decoding: rest, as: UTF8.self)
    }
}
