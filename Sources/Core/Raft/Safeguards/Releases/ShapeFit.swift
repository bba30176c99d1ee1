/// Finds the part of an encoded value that another release of its type cannot decode. Pure.
///
/// It objects only where the two shapes differ. A type with its own coding may write more than its shape tells, and both
/// releases then read that alike.
struct ShapeFit {
    private typealias Node = StoredShape.Node

    /// A value, and the position of its type in each shape.
    private struct Visit {
        let place: Int
        let own: Int?
        let other: Int?
        let path: String
    }

    private let ownShape: StoredShape
    private let otherShape: StoredShape
    private let isReply: Bool
    private var visits = [Visit(place: 0, own: 0, other: 0, path: "")]

    /// Returns a text such as `the field memo.text`; nil if the value fits, or is no CBOR.
    ///
    /// - Parameter isReply: whether the reader leaves out the properties that it does not know.
    static func misfit(in bytes: ArraySlice<UInt8>, of own: StoredShape, for other: StoredShape, isReply: Bool)
        -> String?
    {
        guard let index = try? CBORIndex(bytes, maximumDepth: CBOR.usualDepth) else { return nil }
        var fit = ShapeFit(ownShape: own, otherShape: other, isReply: isReply)
        while let visit = fit.visits.popLast() {
            if let misfit = fit.check(visit, in: index) { return misfit }
        }
        return nil
    }

    private init(ownShape: StoredShape, otherShape: StoredShape, isReply: Bool) {
        self.ownShape = ownShape
        self.otherShape = otherShape
        self.isReply = isReply
    }

    private mutating func check(_ visit: Visit, in index: borrowing CBORIndex) -> String? {
        let own = Self.unwrapped(visit.own, in: ownShape)
        let other = Self.unwrapped(visit.other, in: otherShape)
        guard own.form != .unknown, other.form != .unknown else { return nil }
        let token = index.tokens[visit.place]
        let fits: Bool
        switch token {
        case .null: fits = ownShape[visit.own].form != .optional || otherShape[visit.other].form == .optional
        case .unsigned(let value): fits = Self.accepts(Int128(value), of: own, other)
        case .negative(let value): fits = Self.accepts(-1 - Int128(value), of: own, other)
        case .text: fits = Self.accepts(index.key(at: visit.place), of: own, other)
        case .bool, .float, .double, .bytes: fits = true
        case .map: return checkMap(visit, own, other, in: index)
        case .list:
            for (position, place) in index.members(of: visit.place, { $0 }).enumerated() {
                let part = own.form == .pairs && position % 2 == 0 ? StoredShape.keys : "[]"
                visits.append(
                    Visit(place: place, own: own.parts[part], other: other.parts[part], path: visit.path + part))
            }
            fits = true
        }
        return fits ? nil : "this value" + (visit.path.isEmpty ? "" : " of \(Self.shown(visit.path))")
    }

    private mutating func checkMap(_ visit: Visit, _ own: Node, _ other: Node, in index: borrowing CBORIndex) -> String?
    {
        guard own.form == other.form else { return nil }
        var keys: Set<String> = []
        for place in index.members(of: visit.place, { $0 }) {
            if own.form == .dictionary {
                for (place, part) in [(place, StoredShape.keys), (place + 1, "[]")] {
                    visits.append(
                        Visit(place: place, own: own.parts[part], other: other.parts[part], path: visit.path + part))
                }
                continue
            }
            let key = index.key(at: place)
            let path = "\(visit.path).\(key)"
            keys.insert(key)
            guard let field = own.fields[key] else {
                // A subclass stores its superclass under this key.
                let part = ".\(key)"
                visits.append(Visit(place: place + 1, own: own.parts[part], other: other.parts[part], path: path))
                continue
            }
            if let known = other.fields[key] {
                visits.append(Visit(place: place + 1, own: field.node, other: known.node, path: path))
            } else if own.form == .cases || !isReply {
                return "the \(own.form == .cases ? "case" : "field") \(Self.shown(path))"
            }
        }
        let missing = other.fields.filter { key, field in
            field.isRequired == true && own.fields[key]?.isRequired == false && !keys.contains(key)
        }
        return missing.keys.min().map { "a value without \(Self.shown("\(visit.path).\($0)"))" }
    }

    private static func accepts(_ number: Int128, of own: Node, _ other: Node) -> Bool {
        guard let range = other.range else { return accepts("\(number)", of: own, other) }
        guard number >= 0 || range.isSigned else { return false }
        let magnitude = number >= 0 ? number : -1 - number
        return magnitude.bitWidth - magnitude.leadingZeroBitCount <= range.bitCount
    }

    private static func accepts(_ text: String, of own: Node, _ other: Node) -> Bool {
        if other.form == .rawValues {
            return other.fields[text] != nil || (own.form == .rawValues && own.fields[text] == nil)
        }
        guard own.form == .text, other.typeName == "UUID" else { return true }
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        return parts.map(\.utf8.count) == [8, 4, 4, 4, 12] && parts.joined().allSatisfy(\.isHexDigit)
    }

    /// A shape from another host may have an optional that contains itself, so the steps are counted.
    private static func unwrapped(_ position: Int?, in shape: StoredShape) -> Node {
        var node = shape[position]
        for _ in shape.nodes.indices {
            guard node.form == .optional else { break }
            node = shape[node.parts[""]]
        }
        return node
    }

    private static func shown(_ path: String) -> Substring { path.drop { $0 == "." } }
}
