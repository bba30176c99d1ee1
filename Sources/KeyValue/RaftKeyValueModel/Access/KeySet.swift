/// A set of keys, as sorted ranges that neither overlap nor touch.
package struct KeySet: Hashable, Sendable {
    package private(set) var ranges: [KeyRange] = []

    package init() {}

    package static let all: KeySet = {
        var set = KeySet()
        set.insert(KeyRange())
        return set
    }()

    /// Whether the set has every key of a range. The empty key does not exist, so it need not have that.
    package func contains(_ range: KeyRange) -> Bool {
        let range = Self.normalized(range)
        guard !Self.isEmpty(range) else { return true }
        let place = count { Self.ends($0, atOrBefore: range.from) }
        guard place < ranges.count, !range.from.lexicographicallyPrecedes(ranges[place].from) else { return false }
        guard let end = ranges[place].upTo else { return true }
        return range.upTo.map { !end.lexicographicallyPrecedes($0) } ?? false
    }

    package func contains(key: [UInt8]) -> Bool {
        let place = count { Self.ends($0, atOrBefore: key) }
        return place < ranges.count && ranges[place].contains(key)
    }

    /// The ranges of all other keys.
    package var gaps: [KeyRange] {
        let starts = [[0]] + ranges.compactMap(\.upTo)
        let ends = ranges.map { Optional($0.from) } + [nil]
        return zip(starts, ends).map { KeyRange(from: $0, upTo: $1) }.filter { !Self.isEmpty($0) }
    }

    package mutating func insert(_ range: KeyRange) {
        var joined = Self.normalized(range)
        guard !Self.isEmpty(joined) else { return }
        let touched = places(touching: joined)
        if let first = ranges[touched].first, first.from.lexicographicallyPrecedes(joined.from) {
            joined.from = first.from
        }
        if let last = ranges[touched].last, let end = joined.upTo, !Self.ends(last, atOrBefore: end) {
            joined.upTo = last.upTo
        }
        ranges.replaceSubrange(touched, with: [joined])
    }

    package mutating func remove(_ range: KeyRange) {
        let range = Self.normalized(range)
        guard !Self.isEmpty(range) else { return }
        let touched = places(touching: range)
        guard let first = ranges[touched].first, let last = ranges[touched].last else { return }
        let before = KeyRange(from: first.from, upTo: range.from)
        let after = range.upTo.map { KeyRange(from: $0, upTo: last.upTo) }
        ranges.replaceSubrange(touched, with: [before, after].compactMap { $0 }.filter { !Self.isEmpty($0) })
    }

    private func places(touching range: KeyRange) -> Range<Int> {
        let first = count { $0.upTo?.lexicographicallyPrecedes(range.from) ?? false }
        return first..<count { range.upTo?.lexicographicallyPrecedes($0.from) != true }
    }

    /// The number of ranges for which a condition holds. They must come before the others.
    private func count(where holds: (KeyRange) -> Bool) -> Int { ranges.partitionPoint { !holds($0) } }

    private static func normalized(_ range: KeyRange) -> KeyRange {
        range.from.isEmpty ? KeyRange(from: [0], upTo: range.upTo) : range
    }

    private static func isEmpty(_ range: KeyRange) -> Bool { ends(range, atOrBefore: range.from) }

    private static func ends(_ range: KeyRange, atOrBefore key: [UInt8]) -> Bool {
        range.upTo.map { !key.lexicographicallyPrecedes($0) } ?? false
    }
}
