/// Compares each member's record of a call with the first one that has arrived.
struct DevComparison {
    private static let maximumBytes = 8 << 20
    /// A correct program may give these in any order, such as `Array(users.keys)`.
    private static let unorderedParts = ["reply", "effects"]

    /// By call. When the recent records reach the limit, they replace the older ones.
    private var recent: [String: DevRecord] = [:]
    private var older: [String: DevRecord] = [:]
    private var recentBytes = 0

    /// Returns a report if the record differs.
    mutating func add(_ record: DevRecord) -> String? {
        guard let first = recent[record.call] ?? older[record.call] else {
            remember(record)
            return nil
        }
        guard first.digest != record.digest else { return nil }
        let firstList = first.fields
        let ownList = record.fields
        let firstFields = Dictionary(firstList.map { ($0.path, $0) }) { field, _ in field }
        let ownFields = Dictionary(ownList.map { ($0.path, $0) }) { field, _ in field }
        let equalParts = Self.unorderedParts.filter {
            Self.values(in: $0, of: firstList) == Self.values(in: $0, of: ownList)
        }
        let paths = (firstList + ownList).map(\.path).filter { path in !equalParts.contains { path.hasPrefix($0) } }
        guard let path = paths.first(where: { firstFields[$0] != ownFields[$0] }) else { return nil }
        return """
            NOT DETERMINISTIC: \(record.cause)
              \(path) is \(firstFields[path]?.text ?? "absent") on \(first.member), but \(ownFields[path]?.text ?? "absent") on \(record.member)
              Do not use Date(), UUID(), random numbers or the order of a set or dictionary; use context.now, context.random and sorted()
            """
    }

    /// The values of one part, without their positions in lists.
    private static func values(in part: String, of fields: [DevRecord.Field]) -> [String] {
        let own = fields.filter { $0.path.hasPrefix(part) }
        return own.map { field in "\(field.path.filter { !$0.isNumber }) \(field.digest)" }.sorted()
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
