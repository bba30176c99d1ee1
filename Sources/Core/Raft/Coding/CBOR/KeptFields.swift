/// Tells which fields of some bytes are written again by the value that was decoded from them.
///
/// Fields are counted by their paths. A path leaves out the positions in lists, because a type may write a set in any order.
///
/// It is needed if a stored field is missing from one of the `CodingKeys` with which its value is decoded. That happens
/// if `init(from:)` tries several types, looks at a nested tag first or calls `superDecoder()`, and if `encode(to:)`
/// adds a computed field. Each decoding then encodes the whole value once more.
struct KeptFields {
    private struct Path: Hashable {
        /// The number of the path that leads to the map; 0 for the whole value.
        let outer: Int
        let key: String
    }

    private var numbers: [Path: Int] = [:]
    /// By the number of a path: how much more often it was read than written.
    private var lossCounts = [0]
    /// By the place of a map in the bytes that were read: the number of its path.
    private var maps: [Int: Int] = [:]

    /// Nil if the value cannot be encoded.
    init?(of value: some Decodable, decodedFrom index: borrowing CBORIndex) {
        guard let value = value as? any Encodable else { return nil }
        do {
            var bytes: [UInt8] = []
            try CBOREncoder.encode(value, into: &bytes, refusesNaN: false, maximumDepth: index.maximumDepth)
            count(at: 0, in: try CBORIndex(bytes[...], maximumDepth: index.maximumDepth), path: 0, wasRead: false)
        } catch { return nil }
        count(at: 0, in: index, path: 0, wasRead: true)
    }

    func contains(_ key: String, ofMapAt place: Int) -> Bool {
        guard let outer = maps[place], let number = numbers[Path(outer: outer, key: key)] else { return false }
        return lossCounts[number] <= 0
    }

    private mutating func count(at place: Int, in index: borrowing CBORIndex, path: Int, wasRead: Bool) {
        let members = index.members(of: place) { $0 }
        guard case .map = index.tokens[place] else {
            for element in members { count(at: element, in: index, path: path, wasRead: wasRead) }
            return
        }
        if wasRead { maps[place] = path }
        for key in members {
            let inner = number(of: Path(outer: path, key: index.key(at: key)))
            lossCounts[inner] += wasRead ? 1 : -1
            count(at: key + 1, in: index, path: inner, wasRead: wasRead)
        }
    }

    private mutating func number(of path: Path) -> Int {
        if let number = numbers[path] { return number }
        numbers[path] = lossCounts.count
        lossCounts.append(0)
        return lossCounts.count - 1
    }
}
