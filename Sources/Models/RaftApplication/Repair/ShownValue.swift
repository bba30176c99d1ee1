internal import Raft

/// A timer or an effect, as an operator sees it.
struct ShownValue {
    /// Empty if the value cannot be encoded.
    let bytes: [UInt8]

    init(bytes: [UInt8]) { self.bytes = bytes }
    init(_ value: some Encodable) { bytes = (try? CodedValue.message(value)) ?? [] }

    var text: String {
        let json = CodedValue.json(of: bytes[...]) ?? "?"
        return json.utf8.count <= 1024 ? json : json.cut(toBytes: 1020) + "…"
    }

    /// The same on every member: FNV-1a of the bytes.
    var id: String { String(StableHash.fnv(bytes), radix: 16) }
}
