internal import CoreMetrics
internal import RaftKeyValueModel

/// Reports whether permissions are enabled, and each user's use and limits.
struct AccessReporter: AccessSource {
    let report: @Sendable () -> AccessReport?

    func encoded() -> [UInt8] { report()?.encoded() ?? [] }

    func record(in backend: any MetricsFactory) {
        let report = report()
        Meter(label: "raft_permissions_enabled", factory: backend).set(report.map { $0.isEnforced ? 1.0 : 0 } ?? .nan)
        for user in report?.users ?? [] {
            for (prefix, amounts) in [("raft_user_", user.use), ("raft_user_limit_", user.limits)] {
                for (resource, amount) in amounts {
                    Meter(label: prefix + resource.name, dimensions: [("user", user.name)], factory: backend).set(
                        Double(amount))
                }
            }
        }
    }
}
