import RaftClient

/// The instances of a service, as known to a consumer.
struct ServiceTable: Sendable {
    private var entries: [[UInt8]: KeyValue] = [:]
    private let prefix: String

    init(of service: String) { prefix = Instance.prefix(of: service) }

    /// The address of each instance, by name.
    var addresses: [String: String] {
        var addresses: [String: String] = [:]
        for entry in entries.values {
            let name = String(decoding: entry.key, as: UTF8.self).dropFirst(prefix.count)
            addresses[String(name)] = String(decoding: entry.value, as: UTF8.self)
        }
        return addresses
    }

    /// Keeps a table up to date until the task is cancelled, and reports each version of it. While the cluster is
    /// unreachable nothing is reported, so the consumer keeps the last table.
    ///
    /// No change is lost between the first read and the watch, because the watch starts first. It can therefore report
    /// changes that the read already includes, but an older entry never replaces a newer one.
    static func follow(
        _ service: String, at client: KeyValueClient, _ tell: @Sendable (ServiceTable) -> Void
    ) async throws {
        let range = KeyRange(prefix: Array(Instance.prefix(of: service).utf8))
        while true {
            do throws(RaftClientError) {
                var events = try await client.watch(range).makeAsyncIterator()
                var table = ServiceTable(of: service)
                for entry in try await client.range(from: range.from, upTo: range.upTo).entries {
                    table.entries[entry.key] = entry
                }
                tell(table)
                while let event = try await events.next() {
                    guard case .change(let change) = event else { continue }
                    table.take(change)
                    tell(table)
                }
            } catch {
                // The watch was interrupted for so long that the history no longer covers the gap, or the read has
                // failed (after the client's whole timeout, so this loop does not spin). Start again with a new watch
                // and a new read.
                guard error.code == .compacted || error.code == .unavailable else { throw error }
            }
        }
    }

    private mutating func take(_ change: KeyChange) {
        if let entry = entries[change.key], entry.revision > change.revision { return }
        entries[change.key] = change.entry
    }
}
