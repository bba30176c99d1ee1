/// Compares each host's record of a call with the first one that has arrived.
struct DevComparison {
    private static let maximumBytes = 8 << 20
    private static let maximumReportCount = 20

    /// By call. When the recent records reach the limit, they replace the older ones.
    private var recent: [String: DevRecord] = [:]
    private var older: [String: DevRecord] = [:]
    private var recentBytes = 0
    /// A state stays different, so later calls of these actors would be blamed for it.
    private var splitActors: Set<String> = []
    private var reported: Set<String> = []

    /// Returns a report for the first difference that a message causes in a field.
    mutating func add(_ record: DevRecord) -> String? {
        guard let first = recent[record.call] ?? older[record.call] else {
            remember(record)
            return nil
        }
        guard first.digest != record.digest, !splitActors.contains(record.actor),
            reported.count < Self.maximumReportCount
        else { return nil }
        let firstFields = Dictionary(first.fields.map { ($0.path, $0) }) { field, _ in field }
        let ownFields = Dictionary(record.fields.map { ($0.path, $0) }) { field, _ in field }
        let paths = (first.fields + record.fields).map(\.path)
        guard let path = paths.first(where: { firstFields[$0] != ownFields[$0] }) else { return nil }
        if path.hasPrefix("state") { splitActors.insert(record.actor) }
        guard reported.insert("\(record.cause) \(path.prefix { $0 != "[" })").inserted else { return nil }
        return """
            NOT DETERMINISTIC: \(record.cause) to \(record.actor)
              \(path) is \(firstFields[path]?.text ?? "absent") on host \(first.host), but \(ownFields[path]?.text ?? "absent") on host \(record.host)
              Do not use Date(), UUID(), random numbers or the order of a set or dictionary; use context.now, context.random and sorted()
            """
    }

    private mutating func remember(_ record: DevRecord) {
        if recentBytes > Self.maximumBytes {
            older = exchange(&recent, with: [:])
            recentBytes = 0
        }
        recent[record.call] = record
        recentBytes += record.byteCount
    }
}
