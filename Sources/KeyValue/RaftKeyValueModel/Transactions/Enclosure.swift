/// A value of the server that travels inside an otherwise empty transaction or result.
///
/// Callers switch over the commands and outputs of the state machine, so those cannot get new cases. The encoding of a
/// transaction does not have its enclosure, so no client can send one.
package final class Enclosure: Hashable, Sendable {
    package let value: any Hashable & Sendable
    /// The version of the commands that the value needs. It is stored because casting the value is slow.
    package let version: UInt32

    package init(_ value: some Hashable & Sendable, version: UInt32 = 0) {
        self.value = value
        self.version = version
    }

    package static func == (a: Enclosure, b: Enclosure) -> Bool { AnyHashable(a.value) == AnyHashable(b.value) }
    package func hash(into hasher: inout Hasher) { value.hash(into: &hasher) }
}
