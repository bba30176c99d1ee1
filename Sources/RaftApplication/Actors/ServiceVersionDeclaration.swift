// Swift silently uses a default implementation if a declaration has another type than the requirement. So
// `static let version = 2`, which is an `Int`, means 0. This protocol requires the same name with any integer type, which tells what
// the program has declared. A wrong type then selects a deprecated default, and the compiler warns. Messages have no
// such protocol, because a released conditional conformance would have to list it.

/// Finds the type with which an ``ActorService`` declares its version. Do not use it.
@_documentation(visibility: internal)
public protocol ServiceVersionDeclaration {
    /// Inferred.
    associatedtype DeclaredVersion: BinaryInteger = UInt32
    /// Whatever has this name.
    @_disfavoredOverload static var version: DeclaredVersion { get }
}

extension ActorService where DeclaredVersion: SignedNumeric {
    /// The declared version has the wrong type.
    @available(*, deprecated, message: "your version is ignored, and 0 is used; write `static let version: UInt32`")
    public static var version: UInt32 { 0 }
}

extension ActorService {
    /// A warning if the version is declared with another type than `UInt32`.
    package static var ignoredVersion: String? {
        guard DeclaredVersion.self != UInt32.self else { return nil }
        return
            "\(Self.self).version has the type \(DeclaredVersion.self), so it is ignored, and this release has version 0; write `static let version: UInt32`"
    }
}
