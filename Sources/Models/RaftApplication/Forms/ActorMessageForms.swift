public import Raft

/// Refuses the mistaken forms of the requirements of ``ActorMessage``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorMessageForms: CommandForms {
    associatedtype FormOfStaticIsOpenToClients = Bool
    static var isOpenToClients: FormOfStaticIsOpenToClients { get }
    associatedtype FormOfInstanceIsOpenToClients = Undeclared
    var isOpenToClients: FormOfInstanceIsOpenToClients { get }
    static func checkIsOpenToClients()
}

@_documentation(visibility: internal)
extension ActorMessageForms {
    public var isOpenToClients: Undeclared { Undeclared() }

    @available(
        *, unavailable, message: "declare `static let isOpenToClients: Bool`, and give no other property that name"
    )
    public static func checkIsOpenToClients() {}
}

@_documentation(visibility: internal)
extension ActorMessageForms where FormOfStaticIsOpenToClients == Bool, FormOfInstanceIsOpenToClients == Undeclared {
    public static func checkIsOpenToClients() {}
}
