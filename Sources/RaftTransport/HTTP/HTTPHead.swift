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
        target = head.uri
        fields = head.headers
    }

    /// Returns one value for each line with this name, in any case.
    package func values(of name: String) -> [String] { fields[name] }

    var byteCount: Int { fields.reduce(target.utf8.count) { $0 + $1.name.utf8.count + $1.value.utf8.count } }
}
