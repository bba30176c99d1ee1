/// Refuses the mistaken forms of the requirements of ``ActorMessage``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorMessageForms {
    associatedtype StaticIsOpenToClients = Bool
    static var isOpenToClients: StaticIsOpenToClients { get }
    associatedtype InstanceIsOpenToClients = Undeclared
    var isOpenToClients: InstanceIsOpenToClients { get }
    static func checkIsOpenToClients()

    associatedtype InstanceRequiredVersion = UInt32
    var requiredVersion: InstanceRequiredVersion { get }
    associatedtype StaticRequiredVersion = Undeclared
    static var requiredVersion: StaticRequiredVersion { get }
    static func checkRequiredVersion()
}

@_documentation(visibility: internal)
extension ActorMessageForms {
    public var isOpenToClients: Undeclared { Undeclared() }
    public static var requiredVersion: Undeclared { Undeclared() }

    @available(
        *, unavailable, message: "declare `static let isOpenToClients: Bool`, and give no other property that name"
    )
    public static func checkIsOpenToClients() {}

    @available(
        *, unavailable, message: "declare `var requiredVersion: UInt32 { … }`, and no static property of that name"
    )
    public static func checkRequiredVersion() {}
}

@_documentation(visibility: internal)
extension ActorMessageForms where StaticIsOpenToClients == Bool, InstanceIsOpenToClients == Undeclared {
    public static func checkIsOpenToClients() {}
}

@_documentation(visibility: internal)
extension ActorMessageForms where InstanceRequiredVersion == UInt32, StaticRequiredVersion == Undeclared {
    public static func checkRequiredVersion() {}
}
