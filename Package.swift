// swift-tools-version: 6.2
import PackageDescription

/// The language of every target.
let language: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
]

/// One list of strict settings for every target. `RAFT_WERROR=1` turns warnings into errors: CI sets it, nobody who
/// depends on this package ever meets it.
let settings = language + (Context.environment["RAFT_WERROR"] == nil ? [] : [.treatAllWarnings(as: .error)])

/// What only nodes need that speak over a network, and their programs. `traits: []` beside the dependency on this package
/// leaves it out: then SwiftPM fetches nothing but swift-collections and swift-log.
let networking = "Networking"
func product(_ name: String, _ package: String) -> Target.Dependency {
    .product(name: name, package: package, condition: .when(traits: [networking]))
}
let argumentParser = product("ArgumentParser", "swift-argument-parser")
let coreMetrics = product("CoreMetrics", "swift-metrics")
let metricsTestKit = product("MetricsTestKit", "swift-metrics")
let nioCore = product("NIOCore", "swift-nio")
let nioHTTP1 = product("NIOHTTP1", "swift-nio")
let nioHTTP2 = product("NIOHTTP2", "swift-nio-http2")
let nioHPACK = product("NIOHPACK", "swift-nio-http2")
let nioEmbedded = product("NIOEmbedded", "swift-nio")
let nioPosix = product("NIOPosix", "swift-nio")
let tracing = product("Tracing", "swift-distributed-tracing")
let inMemoryTracing = product("InMemoryTracing", "swift-distributed-tracing")
let serviceLifecycle = product("ServiceLifecycle", "swift-service-lifecycle")

/// What a client of the key-value service needs that starts a node for itself.
let clientExample: [Target.Dependency] = [
    "ExamplesSupport", "Raft", "RaftClient", "RaftServer", "RaftTransport",
    .product(name: "Logging", package: "swift-log"), nioPosix,
]

/// A program that the released version showed, unchanged. It may use deprecated names, and nothing that is `package`.
func released(
    _ name: String, _ dependencies: [Target.Dependency], packageAccess: Bool = false,
    settings: [SwiftSetting] = language
) -> Target {
    .executableTarget(
        name: "Released\(name)", dependencies: dependencies, path: "Tests/Compatibility/Programs/\(name)",
        packageAccess: packageAccess, swiftSettings: settings)
}

let package = Package(
    name: "swift-raft",
    products: [
        .library(name: "Raft", targets: ["Raft"]),
        .library(name: "RaftLifecycle", targets: ["RaftLifecycle"]),
        .library(name: "RaftMetrics", targets: ["RaftMetrics"]),
        .library(name: "RaftTracing", targets: ["RaftTracing"]),
        .library(name: "RaftCodable", targets: ["RaftCodable"]),
        .library(name: "RaftApplication", targets: ["RaftApplication"]),
        .library(name: "RaftRuntime", targets: ["RaftRuntime"]),
        .library(name: "RaftStorage", targets: ["RaftStorage"]),
        .library(name: "RaftTransport", targets: ["RaftTransport"]),
        .library(name: "RaftKeyValueModel", targets: ["RaftKeyValueModel"]),
        .library(name: "RaftKeyValue", targets: ["RaftKeyValue"]),
        .library(name: "RaftClient", targets: ["RaftClient"]),
        .library(name: "RaftEtcd", targets: ["RaftEtcd"]),
        .library(name: "RaftServer", targets: ["RaftServer"]),
        .library(name: "RaftSimulation", targets: ["RaftSimulation"]),
        // Its folder is not `raft`: that would be `Raft` on a disk that does not tell the two apart.
        .executable(name: "raft", targets: ["RaftCommand"]),
        .executable(name: "raft-simulate", targets: ["RaftSimulateCommand"]),
        // Preloaded into nodes by `raft chaos power`.
        .library(name: "drop-unsynced", type: .dynamic, targets: ["CDropUnsynced"]),
    ],
    traits: [
        .trait(
            name: networking,
            description: "Nodes over TLS, clients, the programs, metrics, tracing and service lifecycles."),
        .default(enabledTraits: [networking]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.10.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.1.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.95.0"),
        .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.5.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.6.0"),
    ],
    targets: [
        // MARK: The library
        .target(name: "CChecksum"),
        .target(name: "CThreads", linkerSettings: [.linkedLibrary("dispatch")]),
        .target(
            name: "Raft",
            dependencies: [
                "CChecksum",
                "CThreads",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: settings),
        // On its own: who runs no services needs nothing of them.
        .target(
            name: "RaftLifecycle",
            dependencies: ["Raft", serviceLifecycle],
            swiftSettings: settings),
        .target(
            name: "RaftMetrics",
            dependencies: ["Raft", coreMetrics],
            swiftSettings: settings),
        // On its own: servers record their spans themselves, and most programs have no tracing backend.
        .target(name: "RaftTracing", dependencies: ["Raft", tracing], swiftSettings: settings),
        // On its own: programs that encode their commands themselves do not need it.
        .target(name: "RaftCodable", dependencies: ["Raft"], swiftSettings: settings),
        // Time, timers, effects and waiting, without a disk or a network, so that the simulator runs them.
        .target(
            name: "RaftApplication",
            dependencies: [
                "Raft", "RaftCodable", .product(name: "HeapModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: settings),
        // MARK: Devices
        .target(name: "CFileSteps"),
        .target(
            name: "RaftStorage",
            dependencies: [
                "CChecksum", "CFileSteps", "Raft", .product(name: "DequeModule", package: "swift-collections"),
            ],
            swiftSettings: settings),
        // Many groups on one host, without sockets, so that the simulator runs them.
        .target(
            name: "RaftGroups",
            dependencies: [
                "Raft", "RaftStorage", .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: settings),
        // MARK: RPC over TLS
        .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CProtobufC", pkgConfig: "libprotobuf-c", providers: [.apt(["libprotobuf-c-dev"])]),
        .target(name: "CRaftProtos", dependencies: ["CProtobufC"]),
        .target(
            name: "RaftTransport",
            dependencies: [
                "Raft", "COpenSSL", "CProtobufC", "CRaftProtos",
                coreMetrics,
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                nioCore,
                nioHTTP1,
                nioPosix,
            ],
            swiftSettings: settings),
        // MARK: One call for all of that
        // What `withRaftNode` and the server have in common.
        .target(
            name: "RaftHosting",
            dependencies: [
                "CProtobufC", "CRaftProtos", "Raft", "RaftClient", "RaftGroups", "RaftKeyValueModel", "RaftMetrics",
                "CFileSteps", "CIndexPages", "RaftStorage", "RaftTransport", coreMetrics,
                .product(name: "Logging", package: "swift-log"), nioCore, nioPosix,
            ],
            swiftSettings: settings),
        .target(
            name: "RaftRuntime",
            dependencies: [
                "Raft", "RaftApplication", "RaftClient", "RaftCodable", "RaftGroups", "RaftHosting", "RaftLifecycle",
                "RaftStorage",
                "RaftTransport",
                .product(name: "Logging", package: "swift-log"),
                nioCore,
                nioPosix,
                serviceLifecycle,
            ],
            swiftSettings: settings),
        // MARK: The key-value service
        .systemLibrary(name: "CLMDB", pkgConfig: "lmdb", providers: [.apt(["liblmdb-dev"])]),
        .target(name: "CIndexPages", dependencies: ["CChecksum"]),
        // What the machine and its clients both speak of.
        .target(name: "RaftKeyValueModel", dependencies: ["Raft"], swiftSettings: settings),
        .target(
            name: "RaftKeyValue",
            dependencies: [
                "CChecksum", "CThreads", "Raft", "RaftKeyValueModel", "CFileSteps", "CLMDB", "CRaftProtos",
                "CProtobufC", "CIndexPages",
                .product(name: "DequeModule", package: "swift-collections"),
            ],
            swiftSettings: settings),
        .target(
            name: "RaftClient",
            dependencies: [
                "Raft", "RaftTransport", "RaftKeyValueModel", "CRaftProtos", "CProtobufC",
                .product(name: "DequeModule", package: "swift-collections"),
                nioCore,
                nioPosix,
            ],
            swiftSettings: settings),
        // etcd's client interface. It has no public declarations: only the server and the fuzz targets use it.
        .target(
            name: "RaftEtcd",
            dependencies: [
                "Raft", "RaftKeyValueModel", "RaftTransport", "CRaftProtos", "CProtobufC",
                .product(name: "DequeModule", package: "swift-collections"),
                nioCore, nioHTTP1, nioHTTP2, nioHPACK,
            ],
            swiftSettings: settings),
        .target(
            name: "RaftServer",
            dependencies: [
                "Raft", "RaftStorage", "RaftTransport", "RaftKeyValue", "RaftKeyValueModel", "RaftClient", "RaftEtcd",
                "RaftHosting",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                nioCore,
                nioPosix,
            ],
            swiftSettings: settings),
        .executableTarget(
            name: "RaftCommand",
            dependencies: [
                "Raft", "RaftStorage", "RaftTransport", "RaftClient", "RaftEtcd", "RaftServer", "RaftKeyValue",
                "RaftKeyValueModel", "RaftHistory", "RaftApplication",
                argumentParser,
                .product(name: "Logging", package: "swift-log"),
                nioCore,
                nioPosix,
            ],
            swiftSettings: settings),
        // On its own: whatever is linked with it has its system calls replaced.
        .target(name: "CDropUnsynced"),
        // MARK: Simulation
        // What clients saw, and whether it is linearizable: small, since `raft bench` and `raft chaos` link it.
        .target(name: "RaftHistory", dependencies: ["Raft"], swiftSettings: settings),
        .target(
            name: "RaftSimulation",
            dependencies: [
                "Raft", "RaftApplication", "RaftCodable", "RaftGroups", "RaftHistory", "RaftStorage",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: settings),
        // On its own: the library's simulation needs neither LMDB nor TLS.
        .target(
            name: "RaftKeyValueSimulation",
            dependencies: [
                "Raft", "RaftSimulation", "RaftTransport", "RaftKeyValueModel", "RaftKeyValue", "RaftClient",
                "RaftServer",
            ],
            swiftSettings: settings),
        .executableTarget(
            name: "RaftSimulateCommand",
            dependencies: [
                "Raft", "RaftSimulation", "RaftKeyValueSimulation",
                argumentParser,
            ],
            swiftSettings: settings),
        // MARK: Examples
        .executableTarget(
            name: "CounterExample", dependencies: ["RaftRuntime"], path: "Examples/Counter", packageAccess: false),
        .executableTarget(
            name: "InMemoryExample", dependencies: ["Raft"], path: "Examples/InMemory", swiftSettings: settings),
        .executableTarget(
            name: "LockExample", dependencies: ["Raft"], path: "Examples/Lock", swiftSettings: settings),
        .executableTarget(
            name: "LedgerExample", dependencies: ["Raft", "RaftStorage"], path: "Examples/Ledger",
            swiftSettings: settings),
        // The program of Getting started. Like a reader's package, it has the default settings.
        .executableTarget(
            name: "DurableExample",
            dependencies: ["RaftRuntime"], path: "Examples/Durable", packageAccess: false),
        .executableTarget(
            name: "JobQueueExample", dependencies: ["RaftRuntime"], path: "Examples/JobQueue", packageAccess: false),
        .executableTarget(
            name: "BankExample", dependencies: ["RaftRuntime"], path: "Examples/Bank", packageAccess: false),
        .executableTarget(
            name: "UpgradeExample", dependencies: ["RaftRuntime"], path: "Examples/Upgrade", packageAccess: false),
        .systemLibrary(name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
        .executableTarget(
            name: "SQLiteExample", dependencies: ["CSQLite", "Raft", "RaftStorage"], path: "Examples/SQLite",
            swiftSettings: settings),
        // Where the other two find a cluster.
        .target(
            name: "ExamplesSupport",
            dependencies: [
                "Raft", "RaftClient", "RaftServer", "RaftTransport", .product(name: "Logging", package: "swift-log"),
                nioPosix,
            ],
            path: "Examples/Support", swiftSettings: settings),
        .executableTarget(
            name: "DiscoveryExample", dependencies: ["ExamplesSupport", "RaftClient"],
            path: "Examples/Discovery", swiftSettings: settings),
        .executableTarget(
            name: "ElectionExample", dependencies: ["ExamplesSupport", "RaftClient"],
            path: "Examples/Election", swiftSettings: settings),
        // MARK: Tests
        // What several test targets need, and how tests share one process and its processors.
        .target(
            name: "TestSupport", dependencies: ["Raft", .product(name: "Logging", package: "swift-log")],
            path: "Tests/Support", swiftSettings: settings),
        .testTarget(name: "RaftTests", dependencies: ["CChecksum", "Raft", "TestSupport"], swiftSettings: settings),
        .testTarget(
            name: "RaftLifecycleTests",
            dependencies: [
                "Raft", "RaftLifecycle", "TestSupport", .product(name: "Logging", package: "swift-log"),
                serviceLifecycle,
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftCodableTests", dependencies: ["Raft", "RaftCodable", "TestSupport"], swiftSettings: settings),
        .testTarget(
            name: "RaftApplicationTests",
            dependencies: [
                "Raft", "RaftApplication", "RaftSimulation", "TestSupport",
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftRuntimeTests",
            dependencies: [
                "Raft", "RaftClient", "RaftRuntime", "RaftStorage", "RaftTransport", "TestSupport", nioCore, nioPosix,
                .product(name: "Logging", package: "swift-log"),
                serviceLifecycle,
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftMetricsTests",
            dependencies: [
                "Raft", "RaftMetrics", "TestSupport", coreMetrics,
                metricsTestKit,
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftTracingTests", dependencies: ["Raft", "RaftTracing", "TestSupport", inMemoryTracing, tracing],
            swiftSettings: settings),
        .testTarget(
            name: "ExamplesTests",
            dependencies: [
                "DurableExample", "InMemoryExample", "JobQueueExample", "LedgerExample", "LockExample", "Raft",
                "RaftSimulation",
                "SQLiteExample", "TestSupport",
            ],
            swiftSettings: settings),
        .testTarget(name: "PaperTests", dependencies: ["Raft"], swiftSettings: settings),
        .testTarget(name: "TidyTests", dependencies: ["TestSupport"], swiftSettings: settings),
        .testTarget(
            name: "RaftStorageTests", dependencies: ["Raft", "RaftSimulation", "RaftStorage", "TestSupport"],
            swiftSettings: settings),
        .testTarget(
            name: "RaftSimulationTests",
            dependencies: ["Raft", "RaftGroups", "RaftSimulation", "RaftStorage", "TestSupport"],
            exclude: ["mutants.txt", "seeds.txt"], swiftSettings: settings),
        .testTarget(
            name: "RaftKeyValueSimulationTests",
            dependencies: [
                "Raft", "RaftKeyValue", "RaftKeyValueModel", "RaftKeyValueSimulation", "RaftSimulation", "TestSupport",
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftSimulateCommandTests",
            dependencies: [
                "RaftSimulateCommand", "RaftSimulation", "TestSupport",
                argumentParser,
            ],
            swiftSettings: settings),
        // Simulations that need an optimized build.
        .executableTarget(
            name: "LongRuns", dependencies: ["Raft", "RaftKeyValueSimulation", "RaftSimulation"],
            path: "Tests/LongRuns",
            swiftSettings: settings),
        // Runs the texts of Tests/Scenarios.
        .testTarget(
            name: "ScenarioTests", dependencies: ["RaftSimulation", "TestSupport"], exclude: ["mutants.txt"],
            swiftSettings: settings),
        .testTarget(
            name: "RaftTransportTests",
            dependencies: [
                "RaftTransport", "Raft", "COpenSSL", "TestSupport",
                coreMetrics,
                .product(name: "Logging", package: "swift-log"),
                metricsTestKit,
                nioCore,
                nioPosix,
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftKeyValueTests",
            dependencies: ["CProtobufC", "CRaftProtos", "Raft", "RaftKeyValue", "RaftSimulation", "TestSupport"],
            swiftSettings: settings),
        .testTarget(
            name: "RaftClientTests",
            dependencies: [
                "CProtobufC", "CRaftProtos", "Raft", "RaftClient", "RaftKeyValueModel", "RaftTransport", "TestSupport",
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftEtcdTests",
            dependencies: [
                "CProtobufC", "CRaftProtos", "Raft", "RaftEtcd", "RaftKeyValueModel", "RaftTransport", "TestSupport",
                nioCore, nioEmbedded, nioHPACK, nioHTTP2, nioPosix,
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftServerTests",
            dependencies: [
                "Raft", "RaftClient", "RaftEtcd", "RaftKeyValue", "RaftKeyValueModel", "RaftGroups", "RaftHosting",
                "RaftServer",
                "RaftStorage",
                "RaftTransport", "TestSupport", coreMetrics,
                .product(name: "Logging", package: "swift-log"),
                nioCore, nioPosix,
            ],
            swiftSettings: settings),
        .testTarget(
            name: "RaftCommandTests",
            dependencies: [
                "Raft", "RaftClient", "RaftCommand", "RaftEtcd", "RaftKeyValue", "RaftKeyValueModel", "RaftServer",
                "RaftTransport", "TestSupport",
                argumentParser,
                .product(name: "Logging", package: "swift-log"),
                nioCore, nioHPACK, nioHTTP2, nioPosix,
            ],
            exclude: ["kubernetes-schema.json"], swiftSettings: settings),
        // The fuzz targets, as links to their sources, on what is kept in Tests/Fuzzing/Corpus.
        .testTarget(
            name: "CorpusTests",
            dependencies: [
                "Raft", "RaftClient", "RaftCommand", "RaftEtcd", "RaftKeyValue", "RaftKeyValueModel", "RaftServer",
                "RaftSimulation", "RaftStorage", "RaftTransport", "TestSupport",
                argumentParser,
                .product(name: "Logging", package: "swift-log"),
                nioCore, nioEmbedded,
            ],
            swiftSettings: settings),
        // MARK: The released version
        released("Counter", ["Raft"]),
        released("Lock", ["Raft"]),
        released("Ledger", ["Raft", "RaftStorage"]),
        released("Durable", ["Raft", "RaftStorage", "RaftTransport", nioCore, nioPosix]),
        released("SQLite", ["CSQLite", "Raft", "RaftStorage"]),
        released("JobQueue", ["RaftRuntime"], settings: []),
        released("Bank", ["RaftRuntime"], settings: []),
        // A function that these two had in common was `package`.
        released("Discovery", clientExample, packageAccess: true),
        released("Election", clientExample, packageAccess: true),
        // Its articles' fragments, and every public symbol that it had.
        .testTarget(
            name: "ReleasedProgramTests",
            dependencies: [
                "Raft", "RaftClient", "RaftKeyValue", "RaftKeyValueModel", "RaftLifecycle", "RaftMetrics", "RaftServer",
                "RaftSimulation", "RaftStorage", "RaftTransport", "ReleasedElection", "ReleasedSQLite", "CProtobufC",
                "TestSupport",
                .product(name: "Logging", package: "swift-log"), coreMetrics, nioCore, nioPosix, serviceLifecycle,
            ],
            path: "Tests/Compatibility/Interface", packageAccess: false, swiftSettings: language),
        // Needs the program itself, which it starts: real processes over real mTLS.
        .testTarget(
            name: "IntegrationTests",
            dependencies: [
                "Raft", "RaftClient", "RaftCommand", "RaftSimulation", "RaftTransport", "TestSupport",
                "CounterExample", "DiscoveryExample", "DurableExample", "ElectionExample", "InMemoryExample",
                "BankExample", "JobQueueExample", "LedgerExample",
                "LockExample", "SQLiteExample", "UpgradeExample",
                "ReleasedCounter", "ReleasedDiscovery", "ReleasedDurable", "ReleasedElection", "ReleasedLedger",
                "ReleasedLock", "ReleasedSQLite", "ReleasedJobQueue", "ReleasedBank",
                nioPosix,
            ],
            swiftSettings: settings),
    ]
)

// `swift test --filter` still builds every test. `RAFT_TEST_TARGETS=RaftTests,PaperTests` leaves the others out.
if let chosen = Context.environment["RAFT_TEST_TARGETS"]?.split(separator: ",") {
    package.targets.removeAll { $0.isTest && !chosen.contains($0.name[...]) }
}
