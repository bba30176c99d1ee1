/// What `raft top` sorts by. The first letter is the key that selects it.
enum TopOrder: String, CaseIterable, ExpressibleByArgument {
    case node, zone, writes, reads, lag, disk, certificate

    init?(key: Character) {
        guard let order = Self.allCases.first(where: { $0.rawValue.first == key }) else { return nil }
        self = order
    }

    /// Returns the rows with what needs attention first. Equal rows stay in the order of their ids.
    func sorted(_ rows: [TopRow]) -> [TopRow] {
        func by(_ value: (TopRow) -> Double) -> [TopRow] {
            // The standard library's sort is stable.
            rows.sorted { value($0) > value($1) }
        }
        return switch self {
        case .node: rows
        case .zone: rows.sorted { ($0.zone ?? "") < ($1.zone ?? "") }
        case .writes: by { $0.writes?.perSecond ?? -1 }
        case .reads: by { $0.reads?.perSecond ?? -1 }
        case .lag: by { $0.lag.map(Double.init) ?? -1 }
        case .disk: by { $0.diskUse ?? -1 }
        case .certificate: by { $0.certificateDays.map { -Double($0) } ?? -.infinity }
        }
    }
}
