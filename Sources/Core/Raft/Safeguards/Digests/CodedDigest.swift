/// The digest of what an `Encodable` value encodes.
///
/// It depends neither on the process, nor on the order of sets, dictionaries and fields, nor on fields that are nil.
package struct CodedDigest: Sendable {
    /// Thrown if a value costs more than was allowed.
    package struct TooCostly: Error {}

    /// A value within the whole, for naming a difference.
    struct Part: Sendable {
        var digest: UInt64
        var name = ""
        var text: String?
        var parts: [Part] = []

        var summary: String {
            let inner = parts.prefix(6).lazy.map {
                ($0.name.hasPrefix(".") ? "\($0.name.dropFirst()): " : "") + $0.summary
            }
            let all = text ?? "(\(inner.joined(separator: ", "))\(parts.count > 6 ? ", …" : ""))"
            return all.count > 120 ? all.prefix(120) + "…" : all
        }
    }

    /// Count it up with each change of how values are hashed, so that releases do not compare their digests.
    static let format: UInt64 = 2

    private let root: Part
    package var value: UInt64 { root.digest }
    /// The number of values that were hashed, plus one for every 256 bytes of text and data.
    package let cost: Int

    /// - Parameters:
    ///   - keepsParts: Whether to keep what ``firstDifference(from:)`` needs, which takes more memory than the value.
    ///   - allows: Asked now and then, with the cost so far.
    /// - Throws: ``TooCostly``, or an error of the value's `encode(to:)`.
    package init(
        of value: some Encodable, keepsParts: Bool = false,
        while allows: @escaping (_ cost: Int) -> Bool = { _ in true }
    ) throws {
        let walk = DigestWalk(keepsParts: keepsParts, allows: allows)
        root = try walk.part(of: value, depth: 0)
        // A type may have swallowed the error.
        if walk.isRefused { throw TooCostly() }
        cost = walk.cost
    }

    /// Visits each single value with its path, such as `.orders[3].id`. It needs `keepsParts`.
    package func forEachValue(_ visit: (_ path: String, _ digest: UInt64, _ text: String) -> Void) {
        func descend(_ part: Part, _ path: String) {
            if part.parts.isEmpty { visit(path, part.digest, part.summary) }
            for inner in part.parts { descend(inner, path + inner.name) }
        }
        descend(root, "")
    }

    /// The path of the first field that differs, such as `.orders[3].id`, and its two values. Nil if there is none.
    package func firstDifference(from other: CodedDigest) -> (path: String, own: String, other: String)? {
        guard value != other.value else { return nil }
        var (path, a, b) = ("", root, other.root)
        while a.text == nil, b.text == nil {
            let own = Dictionary(a.parts.map { ($0.name, $0) }) { first, _ in first }
            let others = Dictionary(b.parts.map { ($0.name, $0) }) { first, _ in first }
            guard let name = (a.parts + b.parts).first(where: { own[$0.name]?.digest != others[$0.name]?.digest })?.name
            else { break }
            let absent = Part(digest: 0, text: "absent")
            (path, a, b) = (path + name, own[name] ?? absent, others[name] ?? absent)
        }
        return (path, a.summary, b.summary)
    }
}
