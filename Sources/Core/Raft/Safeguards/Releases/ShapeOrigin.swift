internal import RaftPlatform

/// What determines the shapes of a program. A start with the origin of the last one needs no ``DecoderProbe``.
struct ShapeOrigin: Codable, Equatable, Sendable {
    /// Covers the program and its shared libraries.
    var code: UInt64
    /// A hash of which types are stored, because one program may run several services.
    var types: UInt64

    init(code: UInt64, types: [String: Any.Type]) {
        self.code = code
        let lines = types.map { "\($0.key): \(Self.name(of: $0.value))\n" }
        self.types = StableHash.fnv(lines.sorted().joined().utf8)
    }

    /// The name of a private or local type has an address in it, which differs at each start.
    static func name(of type: Any.Type) -> String {
        let parts = String(reflecting: type).split(separator: "$", omittingEmptySubsequences: false)
        return zip([""] + parts, parts).map { previous, part in
            let digits = part.prefix(while: \.isHexDigit)
            guard previous.hasSuffix("context at "), let address = UInt(digits, radix: 16) else { return String(part) }
            let offset = raft_code_offset(address)
            return String(offset == 0 ? address : offset, radix: 16) + part.dropFirst(digits.count)
        }.joined(separator: "$")
    }
}
