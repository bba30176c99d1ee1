/// What a report shows of another library.
package struct PeerFigures: Codable, Sendable {
    package var name: String
    /// The median of the rounds.
    package var commandsPerSecond: Double
    package var rateRange: ClosedRange<Double>
    /// Our commands per second divided by the peer's.
    package var ratio: Double

    package init(_ peer: Peer, rates: [Double], ours: Double) {
        name = peer.name
        commandsPerSecond = median(rates)
        rateRange = extremes(rates)
        ratio = ours / commandsPerSecond
    }

    /// The header of the two columns that ``cells`` fill.
    package var header: [String] { [name.uppercased(), "RATIO"] }
    package var cells: [String] { [shown(commandsPerSecond, in: rateRange), shown(ratio)] }
}
