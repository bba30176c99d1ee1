/// A byte of the log.
struct LogPosition: Comparable {
    var segment: UInt64
    var offset: Int

    static func < (a: LogPosition, b: LogPosition) -> Bool { (a.segment, a.offset) < (b.segment, b.offset) }
}
