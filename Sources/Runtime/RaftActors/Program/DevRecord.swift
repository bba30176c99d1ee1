/// What one call of an actor has done on one host of `dev`. It is one line of the file `calls`, with tabs between its parts.
struct DevRecord: Sendable {
    struct Field: Equatable {
        let path: String
        let digest: String
        let text: String
    }

    let host: String
    /// Identifies the call on all hosts: its group, its entry and its position within the entry.
    let call: String
    let actor: String
    let cause: String
    let digest: String
    /// The paths, digests and texts of all values. They are taken apart only after a difference.
    private let values: [UInt8]

    private static let tab = UInt8(ascii: "\t")

    static func line(host: NodeID, call: String, _ outcome: ActorOutcome, _ digest: CodedDigest) -> [UInt8] {
        var parts = ["\(host)", call, outcome.actor, outcome.cause, "\(digest.value)"]
        digest.forEachValue { path, digest, text in parts += [String(path.dropFirst()), "\(digest)", text] }
        // Control characters in a value become spaces.
        return parts.map { $0.utf8.map { max($0, UInt8(ascii: " ")) } }.joined(separator: [tab]) + [UInt8(ascii: "\n")]
    }

    init?(_ line: ArraySlice<UInt8>) {
        let parts = line.split(separator: Self.tab, maxSplits: 5, omittingEmptySubsequences: false)
        guard parts.count == 6 else { return nil }
        let texts = parts.prefix(5).map { String(decoding: $0, as: UTF8.self) }
        host = texts[0]
        call = texts[1]
        actor = texts[2]
        cause = texts[3]
        digest = texts[4]
        values = Array(parts[5])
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
