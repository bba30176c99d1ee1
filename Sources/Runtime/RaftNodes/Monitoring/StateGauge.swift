/// A number that `NodeOptions.gauges` has read from the state, for the node's metrics.
public struct StateGauge: Sendable {
    struct Series: Hashable {
        let name: String
        let labels: [String: String]
    }

    let series: Series
    let value: Double

    /// `MetricsPort` has the rules for names and labels.
    public init(_ name: String, _ value: Double, labels: [String: String] = [:]) {
        series = Series(name: name, labels: labels)
        self.value = value
    }

    /// The same for a count.
    public init(_ name: String, _ value: some BinaryInteger, labels: [String: String] = [:]) {
        self.init(name, Double(value), labels: labels)
    }
}
