/// A text table with aligned columns.
package struct TextTable {
    private var rows: [[String]]

    package init(_ header: [String]) { rows = [header] }

    package mutating func add(_ row: [String]) { rows.append(row) }

    package var text: String {
        let widths = (0..<(rows.map(\.count).max() ?? 0)).map { column in
            rows.map { column < $0.count ? $0[column].count : 0 }.max() ?? 0
        }
        return rows.map { row in
            let cells = row.enumerated().map { column, cell in
                column == row.count - 1 ? cell : cell + String(repeating: " ", count: widths[column] - cell.count)
            }
            return cells.joined(separator: "  ") + "\n"
        }.joined()
    }
}

/// Formats a number with two decimals below 10, one below 100 and none above. Returns "-" if it is nil or not finite.
package func shown(_ value: Double?) -> String {
    guard let value, value.isFinite else { return "-" }
    let digits = abs(value) < 9.995 ? 2 : abs(value) < 99.95 ? 1 : 0
    let scale = digits == 2 ? 100 : digits == 1 ? 10 : 1
    let scaled = Int((abs(value) * Double(scale)).rounded())
    let sign = value < 0 && scaled > 0 ? "-" : ""
    guard digits > 0 else { return "\(sign)\(scaled)" }
    let fraction = String(scaled % scale)
    return "\(sign)\(scaled / scale)." + String(repeating: "0", count: digits - fraction.count) + fraction
}

/// Formats a median with the range of its runs: "12.0 (11.5-14.1)".
package func shown(_ median: Double?, in range: ClosedRange<Double>?) -> String {
    guard let range, range.lowerBound < range.upperBound else { return shown(median) }
    return "\(shown(median)) (\(shown(range.lowerBound))-\(shown(range.upperBound)))"
}

/// Formats the median and the range of some runs. Returns "-" if there are none.
package func shown(runs: [Double]) -> String { runs.isEmpty ? "-" : shown(median(runs), in: extremes(runs)) }
