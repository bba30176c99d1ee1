// swift-tools-version: 6.2
import PackageDescription

// One command for each claim about performance. This is a separate package, so that users and tests of swift-raft do
// not build it. It has its own build folder.

let settings: [SwiftSetting] =
    [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
        .enableUpcomingFeature("InferIsolatedConformances"),
    ] + (Context.environment["RAFT_WERROR"] == nil ? [] : [.treatAllWarnings(as: .error)])

/// The targets above `Benchmarking` name these too, because SwiftPM notices changes only in what a target names.
let beneathBenchmarking: [Target.Dependency] = [
    "CBareFloors",
    "CBareTLS",
    .product(name: "RaftClient", package: "swift-raft"),
    .product(name: "Logging", package: "swift-log"),
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "NIOHPACK", package: "swift-nio-http2"),
]

let package = Package(
    name: "swift-raft-benchmarks",
    products: [
        .executable(name: "raft-benchmark", targets: ["RaftBenchmark"]),
        .executable(name: "actor-benchmark", targets: ["ActorBenchmark"]),
        .executable(name: "vote-benchmark", targets: ["VoteBenchmark"]),
    ],
    dependencies: [
        // The name is given because a clone's folder may have another one.
        .package(name: "swift-raft", path: ".."),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.95.0"),
        .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.5.0"),
    ],
    targets: [
        // A baseline: bare OpenSSL.
        .target(name: "CBareTLS", linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
        // More baselines: bare threads, libprotobuf-c and LMDB.
        .target(
            name: "CBareFloors", linkerSettings: [.linkedLibrary("lmdb"), .linkedLibrary("protobuf-c")]),
        // Code that the commands share: processes, load, baselines and statistics.
        .target(
            name: "Benchmarking",
            dependencies: beneathBenchmarking, swiftSettings: settings),
        // One folder for each command.
        .executableTarget(
            name: "RaftBenchmark",
            dependencies: beneathBenchmarking + [
                "Benchmarking",
                .product(name: "RaftKeyValue", package: "swift-raft"),
                .product(name: "RaftRuntime", package: "swift-raft"),
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            swiftSettings: settings),
        // The costs of replicated actors. It imports only what a user's program would.
        .executableTarget(
            name: "ActorBenchmark",
            dependencies: [
                .product(name: "RaftRuntime", package: "swift-raft"), .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: settings),
        // The vote counter of the manual. It too imports only what a user's program would.
        .executableTarget(
            name: "VoteBenchmark",
            dependencies: [
                .product(name: "RaftRuntime", package: "swift-raft"), .product(name: "Logging", package: "swift-log"),
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            swiftSettings: settings),
        .testTarget(
            name: "BenchmarkingTests", dependencies: beneathBenchmarking + ["Benchmarking"], swiftSettings: settings),
    ]
)
