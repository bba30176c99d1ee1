/// Where a coder stands with direct coding, in which a ``FieldReader`` or a ``FieldWriter`` handles a small value without
/// coders and containers.
///
/// Direct coding knows only the usual form of a value. It gives up at anything else, and the value's `Codable` conformance
/// then decides the result or the error. So the two can differ only where both succeed.
struct DirectAttempt {
    /// Ends an attempt. It never reaches a caller.
    struct GaveUp: Error {}

    /// Each failure wastes work on the value that is then coded again, so a deep value must not fail at each level.
    private static var maximumFailureCount: Int { 4 }

    /// Whether an attempt waits for the `Codable` conformance of a field.
    var isInField = false
    /// Whether that field has done what may depend on the coders that the attempt has left out, such as reading its path.
    var isVoid = false
    /// The values around the current one whose attempts have failed.
    var failureCount = 0

    var isWorthwhile: Bool { failureCount < Self.maximumFailureCount }

    /// An attempt within such a field runs no further conformance. Otherwise failures could take exponential time.
    mutating func beginField() throws {
        guard !isInField else { throw GaveUp() }
        isInField = true
        isVoid = false
    }

    mutating func notePathIsRead() { if isInField { isVoid = true } }
}
