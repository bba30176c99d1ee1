/// A `Date` in the form of RFC 3339, such as `2027-01-31T09:30:00.250Z`. A `Date` codes itself as seconds since 2001.
enum DateText {
    private static let secondsPerDay = 86_400

    /// Returns the time in UTC, with as many digits as it takes to read the same value back, but at most nine. Nil for NaN.
    ///
    /// A time outside the years 1 to 9999, such as `Date.distantPast`, becomes the nearest one within them, because the
    /// date types of many languages hold no others.
    static func text(ofSeconds seconds: Double) -> String? {
        guard !seconds.isNaN else { return nil }
        guard seconds < Double(days(before: 10_000) * secondsPerDay) else { return "9999-12-31T23:59:59.999999Z" }
        let seconds = max(seconds, Double(days(before: 1) * secondsPerDay))
        let whole = seconds.rounded(.down)
        if seconds == whole { return text(ofWhole: Int(whole), fraction: "") }
        func rounded(toDigits count: Int, scale: Int) -> String {
            let units = Int(((seconds - whole) * Double(scale)).rounded())
            return text(ofWhole: Int(whole) + units / scale, fraction: "." + (units % scale).padded(toDigits: count))
        }
        for (digitCount, scale) in [(3, 1000), (6, 1_000_000)] {
            let text = rounded(toDigits: digitCount, scale: scale)
            if Self.seconds(in: text) == seconds { return text }
        }
        return rounded(toDigits: 9, scale: 1_000_000_000)
    }

    private static func text(ofWhole seconds: Int, fraction: String) -> String {
        let firstDay = days(before: 1)
        let secondsSinceFirstDay = seconds - firstDay * secondsPerDay
        let dayCount = secondsSinceFirstDay / secondsPerDay
        let time = secondsSinceFirstDay % secondsPerDay
        let clock = [time / 3600, time / 60 % 60, time % 60].map { $0.padded(toDigits: 2) }.joined(separator: ":")
        return "\(date(ofDay: firstDay + dayCount))T\(clock)\(fraction)Z"
    }

    /// Nil unless the text is a valid time that ends with `Z` or an offset. A local time would differ from host to host.
    ///
    /// It also reads what Java and Postgres print: `2027-01-31T10:30+01:00[Europe/Paris]` and `2027-01-31 09:30:00+00`.
    static func seconds(in text: String) -> Double? {
        var reader = Reader(rest: text[...])
        guard let year = reader.number(1...9999, digitCount: 4), reader.take("-"),
            let month = reader.number(1...12), reader.take("-"),
            let day = reader.number(1...monthLengths(in: year)[month - 1]), reader.take("Tt "),
            let time = reader.timeOfDay(), let offset = reader.offset(), reader.skipZoneName(), reader.rest.isEmpty
        else { return nil }
        let daysOfEarlierMonths = monthLengths(in: year).prefix(month - 1).reduce(0, +)
        let dayNumber = days(before: year) + daysOfEarlierMonths + day - 1
        return Double(dayNumber * secondsPerDay + time.whole - offset) + time.fraction
    }

    // MARK: The Gregorian calendar

    /// The days from the start of 2001 to the start of a year.
    private static func days(before year: Int) -> Int {
        func days(inYears count: Int) -> Int {
            let leapDayCount: Int = count / 4 - count / 100 + count / 400
            return 365 * count + leapDayCount
        }
        return days(inYears: year - 1) - days(inYears: 2000)
    }

    private static func monthLengths(in year: Int) -> [Int] {
        let isLeapYear = days(before: year + 1) - days(before: year) == 366
        return [31, isLeapYear ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
    }

    private static func date(ofDay number: Int) -> String {
        var year = 1 + (number - days(before: 1)) / 366
        while days(before: year + 1) <= number { year += 1 }
        var day = number - days(before: year) + 1
        var month = 1
        for length in monthLengths(in: year) {
            if day <= length { break }
            day -= length
            month += 1
        }
        return "\(year.padded(toDigits: 4))-\(month.padded(toDigits: 2))-\(day.padded(toDigits: 2))"
    }

    /// Takes the parts of a time from the front of a text. Spans are returned in seconds.
    private struct Reader {
        var rest: Substring

        /// Takes any one of the characters.
        mutating func take(_ characters: String) -> Bool {
            guard let first = rest.first, characters.contains(first) else { return false }
            rest.removeFirst()
            return true
        }

        mutating func number(_ range: ClosedRange<Int>, digitCount: Int = 2) -> Int? {
            let digits = rest.prefix(digitCount)
            guard digits.count == digitCount, digits.isDigits, let value = Int(digits), range.contains(value) else {
                return nil
            }
            rest.removeFirst(digitCount)
            return value
        }

        /// The seconds are optional.
        mutating func timeOfDay() -> (whole: Int, fraction: Double)? {
            guard let hours = number(0...23), take(":"), let minutes = number(0...59) else { return nil }
            let startOfMinute = 3600 * hours + 60 * minutes
            guard take(":") else { return (startOfMinute, 0) }
            guard let seconds = number(0...59), let fraction = fraction() else { return nil }
            return (startOfMinute + seconds, fraction)
        }

        private mutating func fraction() -> Double? {
            guard take(".") else { return 0 }
            let digits = rest.prefix(while: \.isNumber)
            rest = rest[digits.endIndex...]
            return digits.isDigits ? Double("0.\(digits)") : nil
        }

        /// Takes `Z`, `+01`, `+0100`, `+01:00`, or `+00:53:28`, which a zone has for times before it was standardized.
        mutating func offset() -> Int? {
            if take("Zz") { return 0 }
            let sign = rest.first == "-" ? -1 : 1
            guard take("+-"), let hours = number(0...23) else { return nil }
            var span = 3600 * hours
            for unit in [60, 1] {
                guard take(":") || rest.first?.isNumber == true else { break }
                guard let count = number(0...59) else { return nil }
                span += unit * count
            }
            return sign * span
        }

        /// The offset alone decides the time, so a name in brackets is ignored. Returns false if a bracket stays open.
        mutating func skipZoneName() -> Bool {
            guard take("[") else { return true }
            rest = rest.drop { $0 != "]" }
            return take("]")
        }
    }
}
