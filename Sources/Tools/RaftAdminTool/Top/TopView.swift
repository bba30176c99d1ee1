/// The picture that `raft top` shows. Pure: the caller passes the size of the terminal.
struct TopView {
    private(set) var status: ClusterStatus
    private var rows: [TopRow]
    var order: TopOrder
    var isReversed = false
    /// Why there are no newer answers; nil if the last ones have arrived.
    var failure: String?

    /// - Parameter earlier: earlier answers. Without them there are no rates and latencies.
    init(_ status: ClusterStatus, since earlier: ClusterStatus? = nil, order: TopOrder = .node) {
        self.status = status
        self.order = order
        rows = TopRow.rows(status, since: earlier)
    }

    /// Shows newer answers.
    mutating func update(_ newer: ClusterStatus) {
        rows = TopRow.rows(newer, since: status)
        status = newer
        failure = nil
    }

    /// Obeys a key. Returns false for one without a meaning.
    mutating func press(_ key: Character) -> Bool {
        guard let chosen = TopOrder(key: key) else { return false }
        isReversed = chosen == order && !isReversed
        order = chosen
        return true
    }

    private var sortedRows: [TopRow] {
        let sorted = order.sorted(rows)
        return isReversed ? sorted.reversed() : sorted
    }

    var json: JSON {
        .object([
            .init("cluster", .string(status.cluster)), .init("leader", .number(status.leader)),
            .init("term", .number(status.term)), .init("nodes", .array(sortedRows.map(\.json))),
            .init("notes", .array(notes.map { .string($0) })),
            .init("space", status.space?.json ?? .null),
            .init("copies", status.leading?.copies?.json ?? .null),
        ])
    }

    private var notes: [String] {
        let failing = rows.compactMap { row -> String? in
            guard let rate = row.failuresPerSecond, rate > 0 else { return nil }
            return "node \(row.id ?? 0) could not serve \(Self.count(rate)) calls per second"
        }
        return (failure.map { ["no newer answers: \($0)"] } ?? []) + status.notes + failing
    }

    // MARK: Lines

    private struct Column: Sendable {
        let title: String
        /// Columns with a higher number are left out first when the terminal is too narrow.
        let rank: Int
        var isText = false
        let cell: @Sendable (TopRow) -> Table.Cell
    }

    private static let columns: [Column] = [
        Column(title: "NODE", rank: 0) { .init($0.id.map(String.init) ?? "?") },
        Column(title: "ROLE", rank: 0, isText: true) { row in
            let style: Table.Style =
                switch row.role {
                case "leader": .green
                case "down", "stopped", "removed": .red
                default: .plain
                }
            return .init(row.role, style)
        },
        Column(title: "ZONE", rank: 3, isText: true) { .init(String(($0.zone ?? "-").prefix(10))) },
        Column(title: "ADDRESS", rank: 9, isText: true) { .init($0.address) },
        Column(title: "RTT", rank: 8) { .init(time($0.roundTrip)) },
        Column(title: "WRITE/S", rank: 1) { .init($0.writes.map { count($0.perSecond) } ?? "-") },
        Column(title: "P99", rank: 4) { .init(time($0.writes?.latency)) },
        Column(title: "READ/S", rank: 1) { .init($0.reads.map { count($0.perSecond) } ?? "-") },
        Column(title: "P99", rank: 4) { .init(time($0.reads?.latency)) },
        Column(title: "SYNC", rank: 5) { .init(time($0.syncLatency)) },
        Column(title: "LAG", rank: 2) { .init($0.lag.map { count(Double($0)) } ?? "-") },
        Column(title: "DISK", rank: 6) { row in
            guard let use = row.diskUse else { return .init("-") }
            return .init("\(Int((use * 100).rounded()))%", use > 0.9 ? .red : .plain)
        },
        Column(title: "CERT", rank: 7) { row in
            .init(row.certificateTimeLeft ?? "-", row.hasCertificateProblem ? .red : .plain)
        },
    ]

    static let help = "q quit; sort by n node, z zone, w writes, r reads, l lag, d disk, c certificate"

    /// The picture in lines that are no longer than `width`, and at most `height` of them.
    ///
    /// - Parameter showsKeys: whether the last line explains the keys.
    func lines(width: Int = .max, height: Int = .max, color: Bool, showsKeys: Bool = false) -> [String] {
        let leader = status.leader.map { "node \($0) leads" } ?? "no leader"
        var lines = [
            Self.line([.init("cluster \(status.cluster), term \(status.term), \(leader)", .bold)], width, color)
        ]
        lines += table(width, color)
        lines += notes.map { Self.line([.init($0)], width, color) }
        guard showsKeys else { return Array(lines.prefix(height)) }
        return lines.prefix(max(height - 1, 0)) + [Self.line([.init(Self.help, .faint)], width, color)]
    }

    /// A column with the cells of all rows, and the width of its longest one.
    private struct FilledColumn {
        let column: Column
        let cells: [Table.Cell]
        let width: Int

        init(_ column: Column, _ rows: [TopRow]) {
            self.column = column
            cells = [Table.Cell(column.title, .bold)] + rows.map(column.cell)
            width = cells.map(\.text.count).max() ?? 0
        }

        /// Numbers are aligned to the right.
        func padded(_ row: Int) -> Table.Cell {
            let cell = cells[row]
            let space = String(repeating: " ", count: width - cell.text.count)
            return Table.Cell(column.isText ? cell.text + space : space + cell.text, cell.style)
        }
    }

    private func table(_ width: Int, _ color: Bool) -> [String] {
        let rows = sortedRows
        var columns: [FilledColumn] = Self.columns.map { FilledColumn($0, rows) }
        func excess() -> Int { columns.map(\.width).reduce(columns.count - 1, +) - width }
        while excess() > 0, let rank = columns.map(\.column.rank).max(), rank > 0,
            let last = columns.lastIndex(where: { $0.column.rank == rank })
        {
            columns.remove(at: last)
        }
        return (0...rows.count).map { row in
            var cells: [Table.Cell] = []
            for column in columns {
                if !cells.isEmpty { cells.append(Table.Cell(" ")) }
                cells.append(column.padded(row))
            }
            return Self.line(cells, width, color)
        }
    }

    /// Joins cells to a line of at most `width` characters.
    private static func line(_ cells: [Table.Cell], _ width: Int, _ color: Bool) -> String {
        var left = width
        return cells.map { cell in
            let text = cell.text.prefix(left)
            left -= text.count
            return color && cell.style != .plain ? "\u{1B}[\(cell.style.rawValue)m\(text)\u{1B}[0m" : String(text)
        }.joined()
    }

    // MARK: Numbers

    /// A number in at most five characters, such as `7`, `0.4`, `12k` or `1.3M`.
    static func count(_ value: Double) -> String {
        for (unit, size) in [("G", 1e9), ("M", 1e6), ("k", 1e3)] where value >= size * 0.9995 {
            return short(value / size) + unit
        }
        return short(value)
    }

    /// A time in at most five characters, such as `410µs`, `3.1ms` or `12s`.
    static func time(_ time: Duration?) -> String {
        guard let time else { return "-" }
        let seconds = time / .seconds(1)
        return if seconds >= 0.9995 {
            short(seconds) + "s"
        } else if seconds >= 0.000_999_5 {
            short(seconds * 1e3) + "ms"
        } else {
            short(seconds * 1e6) + "µs"
        }
    }

    private static func short(_ value: Double) -> String {
        let tenths = Int((value * 10).rounded())
        return tenths < 100 && tenths % 10 != 0 ? "\(tenths / 10).\(tenths % 10)" : "\(Int(value.rounded()))"
    }
}
