/// An HTTP/1 request, reduced to what a single page needs: the request line. Header fields are ignored.
struct PageRequest: Equatable {
    var method: String
    /// The path without the query string.
    var path: String

    /// The maximum size of the request line and header fields together. Longer requests are refused.
    static let maximumBytes = 16 << 10

    enum Reading: Equatable {
        /// The header fields are not complete yet.
        case more
        case complete(PageRequest)
        case malformed
    }

    /// Parses all bytes received so far.
    static func read(_ bytes: some BidirectionalCollection<UInt8>) -> Reading {
        var isLineEmpty = false
        var isWhole = false
        // An empty line ends the header fields. RFC 9112 §2.2 allows lines to end with a line feed alone.
        for byte in bytes.prefix(maximumBytes) {
            switch byte {
            case UInt8(ascii: "\n") where isLineEmpty: isWhole = true
            case UInt8(ascii: "\n"): isLineEmpty = true
            case UInt8(ascii: "\r"): continue
            default: isLineEmpty = false
            }
            if isWhole { break }
        }
        guard isWhole else { return bytes.count < maximumBytes ? .more : .malformed }
        var line = bytes.prefix { $0 != UInt8(ascii: "\n") }
        if line.last == UInt8(ascii: "\r") { line = line.dropLast() }
        let words = line.split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
        guard words.count == 3, !words[0].isEmpty, words[1].first == UInt8(ascii: "/"),
            words[2].starts(with: "HTTP/1.".utf8), line.allSatisfy({ 0x20..<0x7F ~= $0 })
        else { return .malformed }
        return .complete(
            PageRequest(
                method: String(decoding: words[0], as: UTF8.self),
                path: String(decoding: words[1].prefix { $0 != UInt8(ascii: "?") }, as: UTF8.self)))
    }
}
