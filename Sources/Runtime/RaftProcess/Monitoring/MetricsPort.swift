public import CoreMetrics
internal import Raft

/// Shows a program's own metrics of swift-metrics at the `metrics` address of its node or host.
///
/// It keeps 4,096 series, each with up to 512 bytes of name and labels. Timers become histograms in seconds, and the names of
/// counters end in `_total`. `raft_program_metrics_dropped` counts what is left out: series beyond these limits, names that begin
/// with `raft_` or belong to a metric of another kind, and labels that are repeated or that Prometheus reserves.
public enum MetricsPort {
    /// For `MultiplexMetricsHandler`, or for the `factory:` of single metrics.
    public static var factory: any MetricsFactory { ProgramMetrics.shared }

    private static let bootstrapped: Void = {
        if MetricsSystem.factory is NOOPMetricsHandler { MetricsSystem.bootstrap(factory) }
    }()

    /// Makes ``factory`` the backend of this process, unless it has one. Call it before you make a metric, as often as you like.
    ///
    /// A node never does this by itself, because swift-metrics would then trap when the program bootstraps its own backend.
    public static func bootstrap() { bootstrapped }
}
