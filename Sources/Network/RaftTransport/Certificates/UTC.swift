internal import COpenSSL
internal import RaftPlatform

/// Times as used for certificates: seconds since 1970-01-01 UTC.
package enum UTC {
    package static var now: Int64 { Int64(time(nil)) }

    /// Formats a time as ISO 8601, such as `2026-11-29T22:30:00Z`.
    package static func text(_ seconds: Int64) -> String {
        var moment = time_t(seconds)
        var parts = tm()
        guard gmtime_r(&moment, &parts) != nil else { return "\(seconds) s after 1970" }
        let date = "\(parts.tm_year + 1900)-\(two(parts.tm_mon + 1))-\(two(parts.tm_mday))"
        return "\(date)T\(two(parts.tm_hour)):\(two(parts.tm_min)):\(two(parts.tm_sec))Z"
    }

    /// Formats a time for HTTP's `Date`, such as `Sun, 29 Nov 2026 22:30:00 GMT` (RFC 9110 §5.6.7).
    package static func httpText(_ seconds: Int64 = now) -> String {
        var moment = time_t(seconds)
        var parts = tm()
        guard gmtime_r(&moment, &parts) != nil else { return "Thu, 01 Jan 1970 00:00:00 GMT" }
        let date = "\(two(parts.tm_mday)) \(months[Int(parts.tm_mon)]) \(parts.tm_year + 1900)"
        let clock = "\(two(parts.tm_hour)):\(two(parts.tm_min)):\(two(parts.tm_sec))"
        return "\(weekdays[Int(parts.tm_wday)]), \(date) \(clock) GMT"
    }

    // `strftime` would translate these names if the program has set a locale.
    private static let weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
    private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    private static func two(_ number: Int32) -> String { (number < 10 ? "0" : "") + "\(number)" }
}
