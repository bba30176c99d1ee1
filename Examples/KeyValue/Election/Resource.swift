/// A resource outside the cluster that only the leader may write to: a file store, a device or another database.
///
/// It refuses writes from earlier leaders. The highest token must be stored as durably as the data.
actor Resource {
    private(set) var content = ""
    private var highest: UInt64 = 0
    struct Overtaken: Error, CustomStringConvertible {
        let token, highest: UInt64
        var description: String { "token \(token) is refused: a leader with token \(highest) has already written" }
    }

    func write(_ text: String, token: UInt64) throws {
        guard token >= highest else { throw Overtaken(token: token, highest: highest) }
        (highest, content) = (token, text)
    }
}
