public import Raft

/// Refuses the mistaken forms of the requirements of ``ActorService``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorServiceForms {
    associatedtype StaticVersion = UInt32
    static var version: StaticVersion { get }
    associatedtype InstanceVersion = Undeclared
    var version: InstanceVersion { get }
    static func checkVersion()

    associatedtype StaticGroupCount = Int
    static var groupCount: StaticGroupCount { get }
    associatedtype InstanceGroupCount = Undeclared
    var groupCount: InstanceGroupCount { get }
    static func checkGroupCount()

    associatedtype StaticReplicaCount = Int
    static var replicaCount: StaticReplicaCount { get }
    associatedtype InstanceReplicaCount = Undeclared
    var replicaCount: InstanceReplicaCount { get }
    static func checkReplicaCount()

    associatedtype StaticKeyLifetime = Duration
    static var keyLifetime: StaticKeyLifetime { get }
    associatedtype InstanceKeyLifetime = Undeclared
    var keyLifetime: InstanceKeyLifetime { get }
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
extension ActorServiceForms where StaticVersion == UInt32, InstanceVersion == Undeclared {
    public static func checkVersion() {}
}

@_documentation(visibility: internal)
extension ActorServiceForms where StaticGroupCount == Int, InstanceGroupCount == Undeclared {
    public static func checkGroupCount() {}
}

@_documentation(visibility: internal)
extension ActorServiceForms where StaticReplicaCount == Int, InstanceReplicaCount == Undeclared {
    public static func checkReplicaCount() {}
}

@_documentation(visibility: internal)
extension ActorServiceForms where StaticKeyLifetime == Duration, InstanceKeyLifetime == Undeclared {
    public static func checkKeyLifetime() {}
}
