/// PEM as people save it, in the form that OpenSSL reads. Pure.
///
/// OpenSSL silently skips a block that is indented, or that begins in the middle of a line.
package struct PEMText {
    /// Without blanks around lines, empty lines and comments. Each boundary has a line of its own.
    package private(set) var bytes: [UInt8] = []
    /// Whether a part is DER, or in another encoding than the rest. It could be a revocation list.
    package let hasBinaryPart: Bool
    private var lines: [ArraySlice<UInt8>] = []

    package init(_ saved: [UInt8]) {
        let text = SavedText.utf8(saved)
        // DER and UTF-16 have zero bytes. UTF-8 that was appended to UTF-16 is decoded as other characters.
        hasBinaryPart = text.contains(0) || (saved.contains(0) && saved.contains(Self.dashes))
        for line in text.split(whereSeparator: { $0 == 10 || $0 == 13 }) {
            var rest = Self.trimmed(line)
            guard rest.first != UInt8(ascii: "#") else { continue }
            while let boundary = Self.firstBoundary(in: rest) {
                add(rest[..<boundary.lowerBound])
                add(rest[boundary])
                rest = rest[boundary.upperBound...]
            }
            add(rest)
        }
    }

    package var text: String { String(decoding: bytes, as: UTF8.self) }

    /// The number of revocation lists that begin or end here, whether they are readable or not.
    var listCount: Int {
        func count(_ word: String) -> Int {
            let marks = ["\(word) X509 CRL", "\(word) CRL"].map { Array($0.utf8) }
            return lines.count { line in line.contains(UInt8(ascii: " ")) && marks.contains { line.contains($0) } }
        }
        return max(count("BEGIN"), count("END"))
    }

    /// Whether something is encoded where OpenSSL does not look for it: in PKCS #7, or without intact boundaries.
    var hasHiddenPart: Bool {
        var isInBlock = false
        for line in lines {
            if Self.containers.contains(where: { line.starts(with: $0) }) { return true }
            if line.starts(with: Self.openings[0]) {
                isInBlock = true
            } else if line.starts(with: Self.openings[1]) {
                isInBlock = false
            } else if !isInBlock, Self.beginsEncodedData(line) {
                return true
            }
        }
        return false
    }

    /// In base64, every certificate and every revocation list begins with these two letters.
    private static func beginsEncodedData(_ line: ArraySlice<UInt8>) -> Bool {
        line.count >= 60 && line.starts(with: "MI".utf8) && !line.contains(UInt8(ascii: " "))
    }

    private mutating func add(_ line: ArraySlice<UInt8>) {
        let line = Self.trimmed(line)
        guard !line.isEmpty else { return }
        lines.append(line)
        bytes += line
        bytes.append(10)
    }

    private static let dashes = Array("-----".utf8)
    private static let openings = ["-----BEGIN ", "-----END "].map { Array($0.utf8) }
    private static let containers = ["-----BEGIN PKCS7", "-----BEGIN CMS"].map { Array($0.utf8) }

    private static func firstBoundary(in line: ArraySlice<UInt8>) -> Range<Int>? {
        // Base64 has no dash.
        guard line.contains(UInt8(ascii: "-")),
            let start = line.indices.first(where: { at in openings.contains { line[at...].starts(with: $0) } }),
            let end = line[(start + dashes.count)...].firstRange(of: dashes)?.upperBound
        else { return nil }
        return start..<end
    }

    private static func trimmed(_ line: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var line = line.drop { $0 == 32 || $0 == 9 }
        while line.last == 32 || line.last == 9 { line.removeLast() }
        return line
    }
}
