internal import Raft
internal import RaftClient

/// The spans of one trace as text: one line for each, in the order in which they began, below the span that caused it.
struct TraceView {
    private let trace: TraceID
    private var spans: [(place: String, span: RecordedSpan)] = []

    init(trace: TraceID) { self.trace = trace }

    mutating func add(_ more: [RecordedSpan], from place: String) { spans += more.map { (place, $0) } }

    var text: String {
        guard let start = spans.map(\.span.began).min() else { return "trace \(trace): no spans\n" }
        var table = Table(["BEGINS", "TAKES", "WHERE", "WHAT"])
        let known = Set(spans.map(\.span.id))
        let ordered = spans.sorted {
            ($0.span.began, $0.span.ended, $0.place) < ($1.span.began, $1.span.ended, $1.place)
        }
        func add(_ chosen: [(place: String, span: RecordedSpan)], depth: Int) {
            for (place, span) in chosen {
                let times = [span.began - start, span.ended - span.began].map { Table.Cell(Self.milliseconds($0)) }
                let what = String(repeating: "  ", count: depth) + Self.what(span)
                table.add(times + [Table.Cell(place), Table.Cell(what)])
                // No trace of one call is deeper. The limit is for nodes that answer with spans in a circle.
                if depth < 8 { add(ordered.filter { $0.span.parent == span.id }, depth: depth + 1) }
            }
        }
        add(ordered.filter { !known.contains($0.span.parent) }, depth: 0)
        return "trace \(trace)\n" + table.text(color: false)
    }

    private static func what(_ span: RecordedSpan) -> String {
        // The service is the same for all methods.
        var text = span.name.split(separator: "/").last.map(String.init) ?? span.name
        if let peer = span.peer { text += " to node \(peer)" }
        if let entry = span.entry { text += ", entry \(entry)" }
        if span.entryCount > 1 { text += " with \(span.entryCount - 1) more" }
        if let failure = span.failure { text += ": \(failure)" }
        return text
    }

    /// Milliseconds with two decimals, aligned up to ten seconds.
    private static func milliseconds(_ time: Duration) -> String {
        let hundredths = Int64((time / .microseconds(10)).rounded())
        let (whole, rest) = (abs(hundredths) / 100, abs(hundredths) % 100)
        let text = "\(hundredths < 0 ? "-" : "")\(whole).\(rest < 10 ? "0" : "")\(rest) ms"
        return String(repeating: " ", count: max(0, 10 - text.count)) + text
    }
}
