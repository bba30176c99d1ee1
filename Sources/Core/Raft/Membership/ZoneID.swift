/// A zone, whatever the spelling of its name. Every count and comparison of zones uses it.
///
/// Case, spaces and punctuation make no difference: `eu-west-1` and `EU_West1` are one zone. A separator between two digits
/// does, because `rack-1-12` and `rack-11-2` are two.
package struct ZoneID: Hashable, Comparable, Sendable {
    private let text: String

    package init(_ name: String) {
        var text = ""
        var followsSeparator = false
        // Through the upper case, so that ß equals ss.
        for character in name.uppercased().lowercased() {
            if character.isWhitespace || character.isPunctuation {
                followsSeparator = true
                continue
            }
            if followsSeparator, character.isNumber, text.last?.isNumber == true { text.append("-") }
            text.append(character)
            followsSeparator = false
        }
        self.text = text.isEmpty ? name : text
    }

    /// The same in every process.
    var stableHash: UInt64 { StableHash.of(text) }

    package static func < (a: ZoneID, b: ZoneID) -> Bool { a.text < b.text }

    /// How many zones these names stand for.
    package static func count(of names: [String]) -> Int { Set(names.map(ZoneID.init)).count }

    /// Whether two names stand for one zone, or are both nil.
    package static func areSame(_ a: String?, _ b: String?) -> Bool {
        a == b || a.map(ZoneID.init) == b.map(ZoneID.init)
    }
}
