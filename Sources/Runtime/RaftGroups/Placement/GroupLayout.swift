/// The fixed groups of a service of actors, which the hosts create and place by themselves.
///
/// Each name, `actors-I-of-N`, has the number of groups, so logs, backups and every call record it.
package struct GroupLayout: Sendable {
    package let names: [String]
    let replicaCount: Int
    /// Whether this host may create the groups of a new service.
    let bootstraps: Bool
    private let indexes: [String: Int]

    package init(groupCount: Int, replicaCount: Int, bootstraps: Bool = false) {
        names = (0..<groupCount).map { "actors-\($0)-of-\(groupCount)" }
        indexes = Dictionary(uniqueKeysWithValues: zip(names, 0...))
        (self.replicaCount, self.bootstraps) = (replicaCount, bootstraps)
    }

    package func index(of name: String) -> Int? { indexes[name] }

    /// Why the service has no group of this name; nil if it has.
    package func refusal(of name: String) -> String? {
        guard indexes[name] == nil else { return nil }
        guard let count = Self.groupCount(in: name), count != names.count else {
            return "this host runs only the groups \(names[0]) to \(names[names.count - 1])"
        }
        return
            "the service has \(names.count) groups, but the caller's groupCount is \(count); set it to \(names.count)"
    }

    /// Why a directory that knows these groups is not one of this service; nil if it may be.
    func conflict(with found: [String]) -> String? {
        guard let other = found.min(), !found.contains(where: { indexes[$0] != nil }) else { return nil }
        guard let count = found.compactMap(Self.groupCount).min() else {
            return "it holds no actors, but groups such as \(other); choose another directory"
        }
        return
            "its service has \(count) groups, but groupCount is \(names.count); that can never change, so set it to \(count)"
    }

    private static func groupCount(in name: String) -> Int? {
        let parts = name.split(separator: "-" as Character)
        return parts.count == 4 && parts[0] == "actors" && parts[2] == "of" ? Int(parts[3]) : nil
    }
}
