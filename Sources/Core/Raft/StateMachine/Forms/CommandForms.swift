/// Refuses the mistaken forms of `requiredVersion`, in commands and in messages to actors. See `Undeclared`.
@_documentation(visibility: internal)
public protocol CommandForms {
    associatedtype FormOfInstanceRequiredVersion = UInt32
    var requiredVersion: FormOfInstanceRequiredVersion { get }
    associatedtype FormOfStaticRequiredVersion = Undeclared
    static var requiredVersion: FormOfStaticRequiredVersion { get }
    static func checkRequiredVersion()
}

@_documentation(visibility: internal)
extension CommandForms {
    public static var requiredVersion: Undeclared { Undeclared() }

    @available(
        *, unavailable, message: "declare `var requiredVersion: UInt32 { … }`, and give no other property that name"
    )
    public static func checkRequiredVersion() {}
}

@_documentation(visibility: internal)
extension CommandForms where FormOfInstanceRequiredVersion == UInt32, FormOfStaticRequiredVersion == Undeclared {
    public static func checkRequiredVersion() {}
}
