public import Raft

/// Refuses `isOpenToClients` on an ``ActorQuery``, where it would be ignored. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorQueryForms {
    associatedtype FormOfStaticIsOpenToClients = Undeclared
    static var isOpenToClients: FormOfStaticIsOpenToClients { get }
    associatedtype FormOfInstanceIsOpenToClients = Undeclared
    var isOpenToClients: FormOfInstanceIsOpenToClients { get }
    static func checkIsOpenToClients()
}

@_documentation(visibility: internal)
extension ActorQueryForms {
    public static var isOpenToClients: Undeclared { Undeclared() }
    public var isOpenToClients: Undeclared { Undeclared() }

    @available(
        *, unavailable, message: "only a message has `isOpenToClients`; refuse a query in the service's `allows`"
    )
    public static func checkIsOpenToClients() {}
}

@_documentation(visibility: internal)
extension ActorQueryForms where FormOfStaticIsOpenToClients == Undeclared, FormOfInstanceIsOpenToClients == Undeclared {
    public static func checkIsOpenToClients() {}
}
