// A requirement with a default has a trap: a declaration in a slightly different form compiles, and the default applies. So
// each public protocol with defaults refines a protocol of *forms*, which turns such a slip into an error of the compiler.
//
// A protocol of forms repeats each requirement with associated types in the place of its types, and in its likely wrong forms,
// such as without `static`. So the compiler infers what the program has declared. A further requirement, such as
// `checkVersion()`, is available only if the inferred types are the right ones. Otherwise its message names the remedy.
//
// A name that a state may well have for something else, such as `commands`, is matched only with the type that makes it a slip.
// The associated types begin with `FormOf`, because each would hide a type of the program that has its name.
// Nobody calls these requirements: where both fit, the compiler chooses those of the refining protocol.

/// The type of a mistaken form that a program has not declared.
@_documentation(visibility: internal)
public struct Undeclared: Sendable {
    package init() {}
}
