/// Finds why two releases of a type cannot run side by side. Pure.
///
/// The later one must read every earlier value, and write it so that the earlier one reads the same value back. It may have
/// further values, if the earlier one refuses them instead of rounding them or dropping a part.
struct ShapeComparison {
    private typealias Node = StoredShape.Node

    private struct Obstacle {
        let text: String
        let isRemoval: Bool
    }

    /// A position in each shape.
    private struct Pair: Hashable {
        let old: Int?
        let new: Int?
    }

    private struct Visit {
        let pair: Pair
        let path: String
    }

    private let oldShape: StoredShape
    private let newShape: StoredShape
    private var seen: Set<Pair> = []
    private var visits: [Visit] = []
    private var obstacles: [Obstacle] = []

    /// - Parameter mayBeEarlier: whether `new` may be an earlier release that comes back, and lacks what `old` has gained.
    static func obstacles(from old: StoredShape, to new: StoredShape, mayBeEarlier: Bool) -> [String] {
        let isEarlier = mayBeEarlier && Self(from: new, to: old).obstacles.isEmpty
        return Self(from: old, to: new).obstacles.filter { !(isEarlier && $0.isRemoval) }.map(\.text)
    }

    private init(from old: StoredShape, to new: StoredShape) {
        oldShape = old
        newShape = new
        visit(0, 0, at: "")
        var next = 0
        while next < visits.count {
            compare(visits[next].pair, at: visits[next].path)
            next += 1
        }
    }

    private mutating func visit(_ old: Int?, _ new: Int?, at path: String) {
        let pair = Pair(old: old, new: new)
        if seen.insert(pair).inserted { visits.append(Visit(pair: pair, path: path)) }
    }

    private mutating func report(_ path: String, _ finding: String, isRemoval: Bool = false) {
        let place = path.isEmpty ? "its value" : path.dropFirst(path.first == "." ? 1 : 0)
        obstacles.append(Obstacle(text: "\(place) \(finding)", isRemoval: isRemoval))
    }

    private mutating func compare(_ pair: Pair, at path: String) {
        let old = oldShape[pair.old]
        let new = newShape[pair.new]
        switch (old.form, new.form) {
        case _ where old.form == new.form: compareAlike(old, new, at: path)
        case (_, .optional): visit(pair.old, new.parts[""], at: path)
        case (.unknown, .library) where new.parts.values.contains { newShape[$0].form == .unknown }:
            // An output with its own bytes has got a byte in front of them.
            report(path, "has become part of \(Self.name(of: new))")
        case (.unknown, _), (_, .unknown): break
        case (.optional, _): report(path, "is no longer optional")
        case (.rawValues, _): visit(old.parts[""], pair.new, at: path)
        case (.library, .text) where old.typeName == "UUID": break
        default: report(path, "has changed from \(Self.name(of: old)) to \(Self.name(of: new))")
        }
    }

    private static func name(of node: Node) -> String {
        node.form == .library ? node.typeName ?? "" : node.form.rawValue
    }

    private mutating func compareAlike(_ old: Node, _ new: Node, at path: String) {
        if let from = old.typeName, let to = new.typeName, from != to {
            let isWider = old.range.flatMap { new.range?.contains($0) } ?? false
            if !isWider { report(path, "has changed from \(from) to \(to)") }
        }
        compareFields(old, new, at: path)
        for (name, part) in old.parts.sorted(by: { $0.key < $1.key }) {
            // The keys of such a dictionary are stored as text, whatever their type is.
            if old.form == .dictionary, name == StoredShape.keys, newShape[new.parts[name]].form == .text { continue }
            visit(part, new.parts[name], at: path + name)
        }
    }

    private mutating func compareFields(_ old: Node, _ new: Node, at path: String) {
        let newKeys = Dictionary(new.fields.map { ($0.value.name, $0.key) }, uniquingKeysWith: min)
        for (key, field) in old.fields.sorted(by: { $0.key < $1.key }) {
            let place = "\(path).\(old.form == .rawValues ? field.name : key)"
            if old.form == .rawValues, let moved = newKeys[field.name], moved != key {
                report(place, "has the raw value \(moved) instead of \(key)")
            } else if new.fields[key] == nil {
                report(place, "is renamed or removed", isRemoval: true)
            } else if field.isRequired == false, new.fields[key]?.isRequired == true {
                report(place, "is no longer optional")
            } else {
                visit(field.node, new.fields[key]?.node, at: place)
            }
        }
        for key in new.fields.keys.sorted() where old.fields[key] == nil && new.fields[key]?.isRequired == true {
            report("\(path).\(key)", "is new, and not optional")
        }
    }
}
