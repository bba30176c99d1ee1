/// Decides about the numbers that one JSON text has in place of dates, and collects those that look like a Unix time.
///
/// A `Date` codes itself as seconds since 2001. Most other languages count from 1970, which is 31 years earlier.
package final class NumericDates {
    /// The most fields that are collected. The keys of a dictionary are fields too, so a caller chooses how many there are.
    package static let maximumFieldCount = 16

    /// As a Unix time this is in 2001, and as a `Date` in 2032.
    private static let firstUnixTime = 1e9
    private static let distantFuture = 63_113_904_000.0

    let areAccepted: Bool
    /// The fields with a number that looks like a Unix time, such as `items.*.due`. They are neither escaped nor shortened.
    package private(set) var unixTimeFields: Set<String> = []

    package init(areAccepted: Bool = true) { self.areAccepted = areAccepted }

    func note(_ digits: String, at path: [any CodingKey]) {
        guard let seconds = Double(digits), seconds >= Self.firstUnixTime, seconds != Self.distantFuture else { return }
        guard unixTimeFields.count < Self.maximumFieldCount else { return }
        let steps = path.map { $0 is PositionKey ? "*" : $0.stringValue }
        unixTimeFields.insert(steps.joined(separator: "."))
    }

    /// The warning about one of ``unixTimeFields``, as one line that is safe to print.
    package static func warning(about field: String) -> String {
        let place = field.isEmpty ? "the value" : "the field \(MemberText.escaped(field.cut(toBytes: 200)))"
        return "\(place) has a number that looks like a Unix time, but a number for a Date means seconds since 2001; "
            + #"send text such as "2027-01-31T09:30:00Z", or let the service set acceptsNumericDates to false"#
    }
}
