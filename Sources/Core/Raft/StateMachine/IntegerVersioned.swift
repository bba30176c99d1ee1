/// Lets a `requiredVersion` count that is an `Int`, as in `let requiredVersion = 2`. Swift would silently take it for another
/// property.
///
/// One protocol cannot require two properties of one name. These are disfavored, or `command.requiredVersion > 0` would read
/// them in generic code.
@_documentation(visibility: internal)
public protocol IntegerVersioned {
    @_disfavoredOverload var requiredVersion: Int { get }
    @_disfavoredOverload static var requiredVersion: Int { get }
}

@_documentation(visibility: internal)
extension IntegerVersioned {
    @_disfavoredOverload @inlinable
    public var requiredVersion: Int { Self.requiredVersion }
    @_disfavoredOverload @inlinable
    public static var requiredVersion: Int { 0 }

    @inlinable
    package var integerVersion: UInt32 { UInt32(clamping: requiredVersion) }
}
