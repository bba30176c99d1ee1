/// Finds the name that a mistyped one was meant to be.
package enum SimilarName {
    /// The name with the fewest differences, if those are few for its length.
    package static func closest(to word: String, _ names: [String]) -> String? {
        let best = names.map { (name: $0, distance: distance(word, $0)) }
            .min { $0.distance < $1.distance }
        guard let best, best.distance <= max(1, best.name.utf8.count / 3) else { return nil }
        return best.name
    }

    /// How many letters must be inserted, deleted, replaced or swapped with their neighbour.
    static func distance(_ word: String, _ name: String) -> Int {
        let a = Array(word.utf8.prefix(64))
        let b = Array(name.utf8)
        var rows = [Array(0...b.count)]
        for i in a.indices {
            var row = [i + 1]
            for j in b.indices {
                var least = min(rows[i][j + 1] + 1, row[j] + 1, rows[i][j] + (a[i] == b[j] ? 0 : 1))
                if i > 0, j > 0, a[i] == b[j - 1], a[i - 1] == b[j] { least = min(least, rows[i - 1][j - 1] + 1) }
                row.append(least)
            }
            rows.append(row)
        }
        return rows[a.count][b.count]
    }
}
