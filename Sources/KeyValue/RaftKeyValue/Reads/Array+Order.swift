extension [UInt8] {
    /// The standard library compares byte by byte, and long keys often have a long common prefix.
    func lexicographicallyPrecedes(_ other: [UInt8]) -> Bool {
        withUnsafeBytes { mine in other.withUnsafeBytes { mine.compare($0) < 0 } }
    }
}
