extension Dictionary where Key: Comparable {
    /// For work whose order shows in a simulation, which the order of a hash table would make unrepeatable.
    package var valuesByKey: [Value] { sorted { $0.key < $1.key }.map(\.value) }
}
