/// Refuses the mistaken forms of the requirements of ``Query``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol QueryForms {
    associatedtype FormOfInstanceQueryName = Undeclared
    var queryName: FormOfInstanceQueryName { get }
    static func checkQueryName()
}

@_documentation(visibility: internal)
extension QueryForms {
    public var queryName: Undeclared { Undeclared() }

    @available(*, unavailable, message: "declare `static let queryName`, and give no other property that name")
    public static func checkQueryName() {}
}

@_documentation(visibility: internal)
extension QueryForms where FormOfInstanceQueryName == Undeclared {
    public static func checkQueryName() {}
}
