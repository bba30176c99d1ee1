/// What one command, or one call of an actor, has done on one member of `dev`. It is one line of the file `calls`, with tabs
/// between its parts.
struct DevRecord: Sendable {
    struct Field: Equatable {
        let path: String
        let digest: String
        let text: String
    }

    /// Such as `host 2`.
    let member: String
    /// Identifies the call on all members: its group, its entry and its position within the entry.
    let call: String
    /// Such as `message stamp to account "ann"`.
    let cause: String
    let digest: String
    /// The paths, digests and texts of all values. They are taken apart only after a difference.
    private let values: [UInt8]

    private static let tab = UInt8(ascii: "\t")

    static func line(member: String, call: String, cause: String, _ digest: CodedDigest) -> [UInt8] {
        var parts = [member, call, cause, "\(digest.value)"]
        digest.forEachValue { path, digest, text in parts += [String(path.drop { $0 == "." }), "\(digest)", text] }
        // Control characters in a value become spaces.
        return parts.map { $0.utf8.map { max($0, UInt8(ascii: " ")) } }.joined(separator: [tab]) + [UInt8(ascii: "\n")]
    }

    init?(_ line: ArraySlice<UInt8>) {
        let parts = line.split(separator: Self.tab, maxSplits: 4, omittingEmptySubsequences: false)
        guard parts.count == 5 else { return nil }
        let texts = parts.prefix(4).map { String(decoding: $0, as: UTF8.self) }
        member = texts[0]
        call = texts[1]
        cause = texts[2]
        digest = texts[3]
        values = Array(parts[4])
    }

    var byteCount: Int { values.count }

    var fields: [Field] {
        let texts = values.split(separator: Self.tab, omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        return stride(from: 0, to: texts.count - 2, by: 3).map {
            Field(path: texts[$0], digest: texts[$0 + 1], text: texts[$0 + 2])
        }
    }
}
