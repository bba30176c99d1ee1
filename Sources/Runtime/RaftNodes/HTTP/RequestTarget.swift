/// The path and the query of a request, without their percent-encoding. The segments `.` and `..` are ordinary text.
///
/// Many clients remove those segments from a path. They must write the dots as `%2E`, and curl needs `--path-as-is`.
/// JavaScript's `fetch` cannot send these two ids.
package struct RequestTarget {
    package private(set) var segments: [String] = []
    /// Each is `name` or `name=value`.
    private(set) var parameters: [String] = []

    init(_ text: String) throws(HTTPFailure) {
        let bytes = Array(text.utf8)
        let path = bytes.prefix { $0 != UInt8(ascii: "?") }
        guard path.first == UInt8(ascii: "/") else { return }
        for segment in path.dropFirst().split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false) {
            segments.append(try Self.decode(segment))
        }
        for parameter in bytes.dropFirst(path.count + 1).split(separator: UInt8(ascii: "&")) {
            parameters.append(try Self.decode(parameter))
        }
    }

    /// Most libraries cannot write a parameter without an equals sign.
    static func isFlag(_ parameter: String, named name: String) -> Bool {
        parameter == name || parameter == name + "=" || parameter == name + "=true"
    }

    private static var malformed: HTTPFailure { HTTPFailure(.malformed, "the path must be percent-encoded UTF-8") }

    private static func decode(_ encoded: ArraySlice<UInt8>) throws(HTTPFailure) -> String {
        // The parser replaces bytes that are not UTF-8, so different ids could become equal.
        guard encoded.allSatisfy({ $0 < 0x80 }) else { throw malformed }
        guard encoded.contains(UInt8(ascii: "%")) else { return String(decoding: encoded, as: UTF8.self) }
        var rest = encoded
        func takeDigit() -> Int? { rest.popFirst().flatMap { Character(Unicode.Scalar($0)).hexDigitValue } }
        var bytes: [UInt8] = []
        while var byte = rest.popFirst() {
            if byte == UInt8(ascii: "%") {
                guard let high = takeDigit(), let low = takeDigit() else { throw malformed }
                byte = UInt8(high * 16 + low)
            }
            bytes.append(byte)
        }
        guard let text = String(validating: bytes, as: UTF8.self) else { throw malformed }
        return text
    }
}
