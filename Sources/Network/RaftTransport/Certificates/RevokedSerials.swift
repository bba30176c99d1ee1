internal import Raft

/// A set of revoked certificates, apart from the lists that have named them. Nothing can be removed from it.
package struct RevokedSerials: Equatable, Sendable {
    /// No set in it is empty.
    private var byAuthority: [String: Set<String>] = [:]

    package init() {}

    var isEmpty: Bool { byAuthority.isEmpty }
    package var count: Int { byAuthority.values.reduce(0) { $0 + $1.count } }

    subscript(authority: String) -> Set<String> { byAuthority[authority] ?? [] }

    package func contains(_ id: CertificateID) -> Bool { self[id.authority].contains(id.serial) }

    package mutating func insert(_ serials: Set<String>, of authority: String) {
        // Sets share their storage while they can, which saves memory and makes comparing them cheap.
        guard !serials.isSubset(of: self[authority]) else { return }
        if byAuthority[authority] == nil {
            byAuthority[authority] = serials
        } else {
            byAuthority[authority]?.formUnion(serials)
        }
    }

    mutating func formUnion(_ other: RevokedSerials) {
        for (authority, serials) in other.byAuthority { insert(serials, of: authority) }
    }

    /// Equal for equal sets.
    var digest: String {
        SetDigest.text(
            of: byAuthority.flatMap { authority, serials in
                serials.map { CertificateID(authority: authority, serial: $0).text }
            })
    }
}

// On disk, each line has a checksum, an authority and some of its serial numbers. So files can be joined, and damage neither
// spreads to other lines nor revokes another certificate.
//
// All are in hex: the 64-bit FNV-1a hash of the rest of the line, the SHA-256 hash of the authority's public key, and
// up to 16 serial numbers.
extension RevokedSerials {
    private static let serialsPerLine = 16

    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        for authority in byAuthority.keys.sorted() {
            let serials = self[authority].sorted()
            for start in stride(from: 0, to: serials.count, by: Self.serialsPerLine) {
                let body = authority + " " + serials[start...].prefix(Self.serialsPerLine).joined(separator: " ")
                bytes += "\(Self.checksum(body.utf8)) \(body)\n".utf8
            }
        }
        return bytes
    }

    /// Adds the intact lines, and returns the number of damaged ones.
    @discardableResult
    package mutating func insert(encoded bytes: [UInt8]) -> Int {
        let space = UInt8(ascii: " ")
        var damagedCount = 0
        for line in bytes.split(separator: UInt8(ascii: "\n")) {
            let words = line.split(separator: space).map { String(decoding: $0, as: UTF8.self) }
            let body = line.drop { $0 != space }.dropFirst()
            guard words.count > 2, words[0] == Self.checksum(body) else {
                damagedCount += 1
                continue
            }
            insert(Set(words[2...]), of: words[1])
        }
        return damagedCount
    }

    private static func checksum(_ bytes: some Sequence<UInt8>) -> String {
        hexadecimal(StableHash.fnv(bytes), digits: 16)
    }
}
