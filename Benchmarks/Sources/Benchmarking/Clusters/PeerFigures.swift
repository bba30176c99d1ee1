/// What a report shows of another library.
public struct PeerFigures: Codable, Sendable {
    public var name: String
    /// The median of the rounds.
    public var commandsPerSecond: Double
    public var rateRange: ClosedRange<Double>
    /// Our commands per second divided by the peer's.
    public var ratio: Double

    public init(_ peer: Peer, rates: [Double], ours: Double) {
        name = peer.name
        commandsPerSecond = median(rates)
        rateRange = extremes(rates)
        ratio = ours / commandsPerSecond
    }

    /// The header of the two columns that ``cells`` fill.
    public var header: [String] { [name.uppercased(), "RATIO"] }
    public var cells: [String] { [shown(commandsPerSecond, in: rateRange), shown(ratio)] }
}
