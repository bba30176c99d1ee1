internal import CoreMetrics
internal import Raft

/// The backend behind ``MetricsPort``.
///
/// Names and labels may come from a program's users. Prometheus rejects a whole page for one bad line, so this admits only series
/// that keep the page valid and small. The others record nothing.
final class ProgramMetrics: MetricsFactory {
    private enum Kind {
        case counter, gauge, timer, sizes

        /// What the names of its lines have behind its own.
        var suffixes: [String] { self == .timer || self == .sizes ? ["", "_bucket", "_sum", "_count"] : [""] }
    }

    /// All series with one name.
    private struct Family {
        let name: String
        let kind: Kind
        var seriesCount = 0
    }

    private struct State {
        /// By the names of their lines.
        var families: [String: Family] = [:]
        var series: Set<PrometheusMetrics.Key> = []
        var keys: [ObjectIdentifier: PrometheusMetrics.Key] = [:]
        var droppedCount = 0

        mutating func admit(_ key: PrometheusMetrics.Key, as kind: Kind) -> Bool {
            let isFree = kind.suffixes.allSatisfy { suffix in
                families[key.name + suffix].map { $0.name == key.name && $0.kind == kind } ?? true
            }
            guard isFree else { return false }
            if series.contains(key) { return true }
            guard series.count < ProgramMetrics.maximumSeriesCount else { return false }
            series.insert(key)
            for suffix in kind.suffixes {
                families[key.name + suffix, default: Family(name: key.name, kind: kind)].seriesCount += 1
            }
            return true
        }

        mutating func remove(_ key: PrometheusMetrics.Key) {
            series.remove(key)
            for name in families[key.name]?.kind.suffixes.map({ key.name + $0 }) ?? [] {
                families[name]?.seriesCount -= 1
                if families[name]?.seriesCount == 0 { families[name] = nil }
            }
        }
    }

    static let maximumSeriesCount = 4096
    static let maximumSeriesBytes = 512
    static let shared = ProgramMetrics()

    private let backend = PrometheusMetrics()
    private let state = Locked(State())

    var text: String { backend.text }
    var droppedCount: Int { state.withLock { $0.droppedCount } }

    // MARK: Creation

    func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
        let stem = PrometheusMetrics.name(label).hasSuffix("_total") ? String(label.dropLast(6)) : label
        return make(.counter, stem + "_total", dimensions) { backend.makeCounter(label: stem, dimensions: $0) }
            ?? NOOPMetricsHandler.instance
    }

    func makeRecorder(label: String, dimensions: [(String, String)], aggregate: Bool) -> any RecorderHandler {
        make(aggregate ? .sizes : .gauge, label, dimensions) {
            backend.makeRecorder(label: label, dimensions: $0, aggregate: aggregate)
        } ?? NOOPMetricsHandler.instance
    }

    func makeMeter(label: String, dimensions: [(String, String)]) -> any MeterHandler {
        make(.gauge, label, dimensions) { backend.makeMeter(label: label, dimensions: $0) }
            ?? NOOPMetricsHandler.instance
    }

    func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
        make(.timer, label, dimensions) { backend.makeTimer(label: label, dimensions: $0) }
            ?? NOOPMetricsHandler.instance
    }

    private func make<Handler>(
        _ kind: Kind, _ label: String, _ dimensions: [(String, String)], _ make: ([(String, String)]) -> Handler
    ) -> Handler? {
        // Only the name of a metric may have a colon.
        let dimensions = dimensions.map { (PrometheusMetrics.name($0).replacing(":", with: "_"), $1) }
        let key = PrometheusMetrics.Key(label, dimensions)
        let isValid = Self.isValid(key, labels: dimensions.map(\.0))
        return state.withLock { state in
            guard isValid, state.admit(key, as: kind) else {
                state.droppedCount += 1
                return nil
            }
            let handler = make(dimensions)
            state.keys[ObjectIdentifier(handler as AnyObject)] = key
            return handler
        }
    }

    private static func isValid(_ key: PrometheusMetrics.Key, labels: [String]) -> Bool {
        guard !key.name.isEmpty, key.name != "raft", !key.name.hasPrefix("raft_"),
            key.name.utf8.count + key.dimensions.utf8.count <= maximumSeriesBytes
        else { return false }
        return Set(labels).count == labels.count && !labels.contains { $0.isEmpty || $0 == "le" || $0.hasPrefix("__") }
    }

    // MARK: Removal

    func destroyCounter(_ handler: any CounterHandler) { remove(handler) }
    func destroyRecorder(_ handler: any RecorderHandler) { remove(handler) }
    func destroyMeter(_ handler: any MeterHandler) { remove(handler) }
    func destroyTimer(_ handler: any TimerHandler) { remove(handler) }

    private func remove(_ handler: AnyObject) {
        state.withLock { state in
            guard let key = state.keys.removeValue(forKey: ObjectIdentifier(handler)) else { return }
            state.remove(key)
            backend.remove(key)
        }
    }
}
