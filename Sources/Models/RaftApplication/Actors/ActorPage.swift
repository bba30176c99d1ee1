/// Consecutive ids of one kind of actor.
package struct ActorPage: Codable, Equatable, Sendable {
    /// So many of the longest ids fit into one answer.
    package static let maximumCount = 4096

    /// Ascending, compared as bytes.
    package var ids: [String] = []
    /// Whether there are ids after these.
    package var hasMore = false
    /// The number of all actors, by kind.
    package var counts: [String: Int] = [:]

    package init() {}

    /// Joins the pages that all groups have after one id. It ends with the first of them that has more, because later ids of
    /// that group are not known yet.
    package init(merging pages: [ActorPage]) {
        let end = pages.filter(\.hasMore).compactMap(\.ids.last).map { ActorID($0) }.min()
        ids = pages.flatMap(\.ids).map { ActorID($0) }.filter { id in end.map { id <= $0 } ?? true }.sorted().map(
            \.text)
        hasMore = end != nil
        counts = Dictionary(pages.flatMap { $0.counts.map { ($0, $1) } }, uniquingKeysWith: &+)
    }

    /// How many ids to ask of each group, so that one round nearly always yields `count`.
    package static func share(of count: Int, among groupCount: Int) -> Int {
        min(count, min(count / groupCount, maximumCount) * 3 / 2 + 16, maximumCount)
    }
}
