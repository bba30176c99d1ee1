internal import RaftTransport

/// An item of `Accept` or `Content-Type`.
struct MediaType {
    /// In lower case, and without parameters.
    let name: String
    private let parameters: ArraySlice<UInt8>

    fileprivate init(_ item: ArraySlice<UInt8>) {
        let word = Self.firstWord(of: item)
        let text = String(decoding: word, as: UTF8.self)
        // Changing the case is slow, and nearly never needed.
        name = text == HTTPPage.json || text == "*/*" ? text : text.lowercased()
        parameters = item[word.endIndex...]
    }

    /// The parameter `q`; 1 if it is missing or no number.
    var weight: Double {
        for parameter in parameters.split(separator: UInt8(ascii: ";")) {
            let text = String(decoding: Self.firstWord(of: parameter), as: UTF8.self).lowercased()
            if text.hasPrefix("q="), let weight = Double(text.dropFirst(2)), (0...1).contains(weight) { return weight }
        }
        return 1
    }

    private static func firstWord(of bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        bytes.drop { $0 <= UInt8(ascii: " ") }.prefix { $0 > UInt8(ascii: " ") && $0 != UInt8(ascii: ";") }
    }
}

extension HTTPHead {
    /// The types that a header lists.
    func mediaTypes(in name: String) -> [MediaType] {
        values(of: name).flatMap { Array($0.utf8).split(separator: UInt8(ascii: ",")) }.map(MediaType.init)
    }
}
