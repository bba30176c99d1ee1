internal import Foundation

typealias Figures = [Row: Double]

/// A row of the ``Table``. Peers/nats.go prints these names too.
enum Row: String, CaseIterable, Codable, CodingKeyRepresentable {
    case increments, incrementTime, orderTime, queryTime, oneCaller
    case start, crowdTime, fewTime, crowdRatio, snapshot, memory

    func title(actorCount: Int) -> String {
        switch self {
        case .increments: "increments a second, 1,024 callers"
        case .incrementTime: "their processor µs, hosts and client"
        case .orderTime: "the same for a message of 166 bytes"
        case .queryTime: "the same for a linearizable query"
        case .oneCaller: "increments a second, one caller"
        case .start: "seconds to start one host with \(actorCount) actors"
        case .crowdTime: "processor µs for a message there, 1 % busy"
        case .fewTime: "the same on a host with 1,000 actors"
        case .crowdRatio: "the ratio of those two"
        case .snapshot: "processor seconds for the next snapshots of the large host"
        case .memory: "its resident bytes for an actor, beyond the state"
        }
    }
}

/// The figures of all runs, by the name of what was measured.
struct Results {
    private var columns: [(name: String, runs: [Figures])] = []

    mutating func add(_ figures: Figures, of name: String) {
        if let at = columns.firstIndex(where: { $0.name == name }) { return columns[at].runs.append(figures) }
        columns.append((name, [figures]))
    }

    /// Medians and ranges in Markdown, and the ratios of the first column to the others.
    func table(actorCount: Int) -> String {
        let names = columns.map(\.name)
        let head = [""] + names + names.dropFirst().map { "÷ \($0)" }
        let rows = Row.allCases.compactMap { row -> [String]? in
            let values = columns.map { $0.runs.compactMap { $0[row] }.sorted() }
            guard let own = values.first.flatMap(median) else { return nil }
            let ratios = values.dropFirst().map { median($0).map { text(own / $0) } ?? "" }
            return [row.title(actorCount: actorCount)] + values.map(cell) + ratios
        }
        return ([head, head.map { _ in "---" }] + rows).map { "| \($0.joined(separator: " | ")) |" }
            .joined(separator: "\n")
    }

    private func median(_ sorted: [Double]) -> Double? { sorted.isEmpty ? nil : sorted[sorted.count / 2] }

    private func cell(_ sorted: [Double]) -> String {
        guard let median = median(sorted) else { return "" }
        let range = sorted.count > 1 ? "\(text(sorted[0]))–\(text(sorted[sorted.count - 1]))" : "one run"
        return "\(text(median)) (\(range))"
    }

    private func text(_ value: Double) -> String { String(format: value < 100 ? "%#.3g" : "%.0f", value) }
}
