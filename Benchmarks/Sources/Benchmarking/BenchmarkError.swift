/// The reason why a benchmark could not finish. Its measurements are then invalid.
package struct BenchmarkError: Error, CustomStringConvertible {
    package let description: String
    package init(_ description: String) { self.description = description }
}
