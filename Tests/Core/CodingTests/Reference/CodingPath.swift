/// The place of a value within the whole. Each level refers to the one above, so that a deep value needs no array for each.
struct CodingPath {
    private final class Level {
        let key: any CodingKey
        let above: Level?

        init(_ key: any CodingKey, above: Level?) {
            self.key = key
            self.above = above
        }
    }

    private var last: Level?

    var keys: [any CodingKey] { last.map { sequence(first: $0, next: \.above).map(\.key).reversed() } ?? [] }

    func appending(_ key: any CodingKey) -> CodingPath { CodingPath(last: Level(key, above: last)) }

    init() {}
    private init(last: Level) { self.last = last }
}
