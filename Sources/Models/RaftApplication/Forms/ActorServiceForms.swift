public import Raft

/// Refuses the mistaken forms of the requirements of ``ActorService``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorServiceForms {
    associatedtype FormOfStaticVersion = UInt32
    static var version: FormOfStaticVersion { get }
    associatedtype FormOfInstanceVersion = Undeclared
    var version: FormOfInstanceVersion { get }
    static func checkVersion()

    associatedtype FormOfStaticGroupCount = Int
    static var groupCount: FormOfStaticGroupCount { get }
    associatedtype FormOfInstanceGroupCount = Undeclared
    var groupCount: FormOfInstanceGroupCount { get }
    static func checkGroupCount()

    associatedtype FormOfStaticReplicaCount = Int
    static var replicaCount: FormOfStaticReplicaCount { get }
    associatedtype FormOfInstanceReplicaCount = Undeclared
    var replicaCount: FormOfInstanceReplicaCount { get }
    static func checkReplicaCount()

    associatedtype FormOfStaticKeyLifetime = Duration
    static var keyLifetime: FormOfStaticKeyLifetime { get }
    associatedtype FormOfInstanceKeyLifetime = Undeclared
    var keyLifetime: FormOfInstanceKeyLifetime { get }
    static func checkKeyLifetime()
}

@_documentation(visibility: internal)
extension ActorServiceForms {
    public var version: Undeclared { Undeclared() }
    public var groupCount: Undeclared { Undeclared() }
    public var replicaCount: Undeclared { Undeclared() }
    public var keyLifetime: Undeclared { Undeclared() }

    @available(*, unavailable, message: "declare `static let version: UInt32`, and give no other property that name")
    public static func checkVersion() {}

    @available(*, unavailable, message: "declare `static let groupCount: Int`, and give no other property that name")
    public static func checkGroupCount() {}

    @available(*, unavailable, message: "declare `static let replicaCount: Int`, and give no other property that name")
    public static func checkReplicaCount() {}

    @available(
        *, unavailable, message: "declare `static let keyLifetime: Duration`, and give no other property that name"
    )
    public static func checkKeyLifetime() {}
}

@_documentation(visibility: internal)
extension ActorServiceForms where FormOfStaticVersion == UInt32, FormOfInstanceVersion == Undeclared {
    public static func checkVersion() {}
}

@_documentation(visibility: internal)
extension ActorServiceForms where FormOfStaticGroupCount == Int, FormOfInstanceGroupCount == Undeclared {
    public static func checkGroupCount() {}
}

@_documentation(visibility: internal)
extension ActorServiceForms where FormOfStaticReplicaCount == Int, FormOfInstanceReplicaCount == Undeclared {
    public static func checkReplicaCount() {}
}

@_documentation(visibility: internal)
extension ActorServiceForms where FormOfStaticKeyLifetime == Duration, FormOfInstanceKeyLifetime == Undeclared {
    public static func checkKeyLifetime() {}
}
