// Swift silently uses a default implementation if a declaration has another type than the requirement. So
// `static let version = 2`, which is an `Int`, means 0. These protocols require the same names with any type, which tells what
// the program has declared. A wrong type then selects a deprecated default, and the compiler warns.

/// Finds the type with which an ``ActorService`` declares its version. Do not use it.
@_documentation(visibility: internal)
public protocol ServiceVersionDeclaration {
    /// Inferred.
    associatedtype DeclaredVersion = UInt32
    /// Whatever has this name.
    @_disfavoredOverload static var version: DeclaredVersion { get }
}

/// Finds how an ``ActorMessage`` declares its required version. Do not use it.
@_documentation(visibility: internal)
public protocol MessageVersionDeclaration {
    /// Inferred.
    associatedtype DeclaredVersion = UInt32
    /// Inferred.
    associatedtype DeclaredStaticVersion = Void
    /// Whatever has this name.
    @_disfavoredOverload var requiredVersion: DeclaredVersion { get }
    /// Whatever has this name.
    static var requiredVersion: DeclaredStaticVersion { get }
}

extension MessageVersionDeclaration where DeclaredStaticVersion == Void {
    /// The message declares none, as it should.
    public static var requiredVersion: Void { () }
}

extension ActorService where DeclaredVersion: SignedNumeric {
    /// The declared version has the wrong type.
    @available(*, deprecated, message: "your version is ignored, and 0 is used; write `static let version: UInt32`")
    public static var version: UInt32 { 0 }
}

extension ActorMessage where DeclaredVersion: SignedNumeric, DeclaredStaticVersion == Void {
    /// The declared version has the wrong type.
    @available(*, deprecated, message: "your requiredVersion is ignored, and 0 is used; give it the type UInt32")
    public var requiredVersion: UInt32 { 0 }
}

extension ActorMessage where DeclaredStaticVersion: Numeric {
    /// The declared version is static.
    @available(*, deprecated, message: "a static requiredVersion is ignored; write `var requiredVersion: UInt32 { … }`")
    public var requiredVersion: UInt32 { 0 }
}

extension ActorService {
    /// A sentence for each version that is declared with another type than `UInt32`.
    package static var ignoredVersions: [String] {
        let messages = ActorCatalog.of(Self.self).kinds.flatMap(\.handlers).compactMap { $0.type.ignoredVersion }
        guard DeclaredVersion.self != UInt32.self else { return messages }
        let own =
            "\(Self.self).version has the type \(DeclaredVersion.self), so it is ignored, and this release has version 0; write `static let version: UInt32`"
        return [own] + messages
    }
}

extension ActorMessage {
    fileprivate static var ignoredVersion: String? {
        guard DeclaredVersion.self != UInt32.self else { return nil }
        return
            "\(Self.self).requiredVersion has the type \(DeclaredVersion.self), so it is ignored, and 0 is used; give it the type UInt32"
    }
}
