extension CodedState {
    /// The field of a larger value is not named, because that takes more memory than the value.
    private static let maximumCost = 1_000_000
    private static let maximumActorCount = 10

    /// Says where two states differ, but not their values, which may be secret. Nil if that cannot be told.
    package func difference(from other: CodedState) -> String? {
        if let actors, let others = other.actors, let text = try? Self.difference(of: actors, from: others) {
            return text
        }
        return Self.firstField(of: value, differingFrom: other.value).map { "first in \($0)" }
    }

    /// Compares one actor at a time, so the size of the group does not matter.
    private static func difference(of own: any CodedActors, from others: any CodedActors) throws -> String? {
        var unmatched: [String: UInt64] = [:]
        for actors in [own, others] {
            try actors.forEachActor { name, state in
                let digest = (try? CodedDigest(of: state).value) ?? 0
                unmatched[name] = unmatched[name] == digest ? nil : digest
            }
        }
        guard !unmatched.isEmpty else { return nil }
        let shown = unmatched.keys.sorted().prefix(maximumActorCount)
        var states: [String: [any Encodable]] = [:]
        for actors in [own, others] {
            try actors.forEachActor { name, state in
                if shown.contains(name) { states[name, default: []].append(state) }
            }
        }
        let places = shown.map { name in
            guard let both = states[name], both.count == 2 else { return "\(name) (only one of them has it)" }
            return firstField(of: both[0], differingFrom: both[1]).map { "\(name) (\($0))" } ?? name
        }
        let rest = unmatched.count > shown.count ? " and \(unmatched.count - shown.count) more actors" : ""
        return "in \(places.joined(separator: ", "))\(rest)"
    }

    private static func firstField(of own: any Encodable, differingFrom other: any Encodable) -> String? {
        guard let own = try? CodedDigest(of: own, keepsParts: true, while: { $0 <= maximumCost }),
            let other = try? CodedDigest(of: other, keepsParts: true, while: { $0 <= maximumCost }),
            let path = own.firstDifference(from: other)?.path.drop(while: { $0 == "." })
        else { return nil }
        return path.isEmpty ? "its value" : String(path.prefix(400).filter { !$0.isNewline })
    }
}
