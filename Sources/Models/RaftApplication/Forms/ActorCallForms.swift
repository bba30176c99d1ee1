public import Raft

/// Refuses the mistaken forms of `isOpenToClients` in an ``ActorMessage`` or an ``ActorQuery``. See `Undeclared`.
///
/// It also has the default, because a type that is both would otherwise get two.
@_documentation(visibility: internal)
public protocol ActorCallForms: ActorCallMethodForms {
    associatedtype FormOfStaticIsOpenToClients = Bool
    static var isOpenToClients: FormOfStaticIsOpenToClients { get }
    associatedtype FormOfInstanceIsOpenToClients = Undeclared
    var isOpenToClients: FormOfInstanceIsOpenToClients { get }
    static func checkIsOpenToClients()
}

/// One protocol cannot have a property and a method of one name.
@_documentation(visibility: internal)
public protocol ActorCallMethodForms {
    associatedtype FormOfStaticMethodIsOpenToClients = Undeclared
    static func isOpenToClients() -> FormOfStaticMethodIsOpenToClients
    associatedtype FormOfMethodIsOpenToClients = Undeclared
    func isOpenToClients() -> FormOfMethodIsOpenToClients
}

@_documentation(visibility: internal)
extension ActorCallMethodForms {
    public static func isOpenToClients() -> Undeclared { Undeclared() }
    public func isOpenToClients() -> Undeclared { Undeclared() }
}

@_documentation(visibility: internal)
extension ActorCallForms {
    public static var isOpenToClients: Bool { true }
    public var isOpenToClients: Undeclared { Undeclared() }

    @available(*, unavailable, message: "declare `static let isOpenToClients: Bool`, and give nothing else that name")
    public static func checkIsOpenToClients() {}
}

@_documentation(visibility: internal)
extension ActorCallForms
where
    FormOfStaticIsOpenToClients == Bool, FormOfInstanceIsOpenToClients == Undeclared,
    FormOfStaticMethodIsOpenToClients == Undeclared, FormOfMethodIsOpenToClients == Undeclared
{
    public static func checkIsOpenToClients() {}
}
