/// Refuses the mistaken forms of `requiredVersion`, in commands and in messages to actors. See `Undeclared`.
@_documentation(visibility: internal)
public protocol CommandForms {
    associatedtype InstanceRequiredVersion = UInt32
    var requiredVersion: InstanceRequiredVersion { get }
    associatedtype StaticRequiredVersion = Undeclared
    static var requiredVersion: StaticRequiredVersion { get }
    static func checkRequiredVersion()
}

@_documentation(visibility: internal)
extension CommandForms {
    public static var requiredVersion: Undeclared { Undeclared() }

    @available(
        *, unavailable, message: "declare `var requiredVersion: UInt32 { … }`, and no static property of that name"
    )
    public static func checkRequiredVersion() {}
}

@_documentation(visibility: internal)
extension CommandForms where InstanceRequiredVersion == UInt32, StaticRequiredVersion == Undeclared {
    public static func checkRequiredVersion() {}
}
