/// Thrown on decoding a command that could not be encoded, by coders whose encoding may throw. The node decodes each command
/// before it proposes it, so nobody ever logs one.
package struct UnencodableValue: Error {
    /// What cannot be encoded, and where in the value it is.
    package let reason: String
    package init(reason: String) { self.reason = reason }
}
