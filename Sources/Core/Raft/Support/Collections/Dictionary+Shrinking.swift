extension Dictionary {
    /// Frees memory if less than two fifths of the capacity are used. A dictionary never does that by itself.
    package mutating func shrinkIfSparse() {
        guard 2 * capacity > 5 * count + 128 else { return }
        var smaller = Dictionary(minimumCapacity: count)
        for (key, value) in self { smaller[key] = value }
        self = smaller
    }
}
