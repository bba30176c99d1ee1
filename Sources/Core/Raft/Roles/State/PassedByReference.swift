/// An unused field that forces the compiler to pass the enclosing struct by reference.
///
/// If the compiler knows all fields of a large struct, it passes a copy on the stack, even to functions that only
/// borrow it. ``NodeState`` has 1,300 bytes, and a leader copied it about twenty times per step. A field of unknown
/// size, such as an opaque existential, prevents the copies.
struct PassedByReference: Sendable {
    private let unknown: any Sendable = ()
}
