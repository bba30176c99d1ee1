internal import RaftKeyValueModel

/// Finds the values whose range of keys contains a key.
///
/// An interval tree (Cormen et al., §14.3), balanced as an AVL tree. Adding and removing take logarithmic time, and so
/// does a search for each value that it finds.
final class WatchIndex<Value> {
    private final class Node {
        let range: KeyRange
        let number: UInt64
        let value: Value
        var left, right: Node?
        var height = 1
        /// The highest end of a range in this subtree; nil if one has no end.
        var end: [UInt8]?

        init(_ range: KeyRange, _ number: UInt64, _ value: Value) {
            self.range = range
            self.number = number
            self.value = value
            end = range.upTo
        }

        func follows(_ from: [UInt8], _ number: UInt64) -> Bool {
            from == range.from ? number < self.number : from.lexicographicallyPrecedes(range.from)
        }

        private var tilt: Int { (left?.height ?? 0) - (right?.height ?? 0) }

        private func update() {
            height = 1 + max(left?.height ?? 0, right?.height ?? 0)
            end = range.upTo
            if let left { extend(to: left.end) }
            if let right { extend(to: right.end) }
        }

        private func extend(to other: [UInt8]?) {
            if let known = end, other.map({ known.lexicographicallyPrecedes($0) }) ?? true { end = other }
        }

        private func rotated(raising child: Node) -> Node {
            if child === left { (left, child.right) = (child.right, self) }
            if child === right { (right, child.left) = (child.left, self) }
            update()
            child.update()
            return child
        }

        /// Returns the root of this subtree, after one of its children has changed.
        func balanced() -> Node {
            if tilt > 1, var child = left {
                if child.tilt < 0, let inner = child.right { child = child.rotated(raising: inner) }
                left = child
                return rotated(raising: child)
            }
            if tilt < -1, var child = right {
                if child.tilt > 0, let inner = child.left { child = child.rotated(raising: inner) }
                right = child
                return rotated(raising: child)
            }
            update()
            return self
        }

        /// Splits this subtree into its first node and the others.
        func takeFirst() -> (first: Node, rest: Node?) {
            guard let (first, rest) = left?.takeFirst() else { return (self, right) }
            left = rest
            return (first, balanced())
        }
    }
    private var root: Node?

    var isEmpty: Bool { root == nil }

    /// Adds a value, unless it is there already.
    ///
    /// - Parameter number: identifies the value. One number always has the same range.
    func insert(_ value: Value, _ range: KeyRange, number: UInt64) {
        func insert(into node: Node?) -> Node {
            guard let node else { return Node(range, number, value) }
            guard node.number != number else { return node }
            if node.follows(range.from, number) {
                node.left = insert(into: node.left)
            } else {
                node.right = insert(into: node.right)
            }
            return node.balanced()
        }
        root = insert(into: root)
    }

    /// Removes a value, if it is there.
    func remove(_ range: KeyRange, number: UInt64) {
        func remove(from node: Node?) -> Node? {
            guard let node else { return nil }
            if node.number == number {
                guard let (next, rest) = node.right?.takeFirst() else { return node.left }
                (next.left, next.right) = (node.left, rest)
                return next.balanced()
            }
            if node.follows(range.from, number) {
                node.left = remove(from: node.left)
            } else {
                node.right = remove(from: node.right)
            }
            return node.balanced()
        }
        root = remove(from: root)
    }

    /// Returns the values whose range contains the key, ordered by the start of their range and by their number.
    ///
    /// - Parameter visit: called for each node that the search looks at. For tests.
    func values(containing key: [UInt8], visit: () -> Void = {}) -> [Value] {
        var found: [Value] = []
        func search(_ node: Node?) {
            guard let node else { return }
            visit()
            if let end = node.end, !key.lexicographicallyPrecedes(end) { return }
            search(node.left)
            guard !key.lexicographicallyPrecedes(node.range.from) else { return }
            if node.range.upTo.map({ key.lexicographicallyPrecedes($0) }) ?? true { found.append(node.value) }
            search(node.right)
        }
        search(root)
        return found
    }
}
