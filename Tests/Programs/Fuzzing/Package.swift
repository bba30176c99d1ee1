// swift-tools-version: 6.2
import PackageDescription

// One program with every fuzz target, run by .ci/campaigns/fuzz. It is a separate package because it links with libFuzzer, which
// only that script's flags provide, so that users and tests of swift-raft do not build it.

// The targets count as part of swift-raft, because they use what its modules share only with each other. The compiler knows
// that package by the name of its folder.
let folder = Context.packageDirectory.split(separator: "/").dropLast(3).last ?? "swift-raft"
let packageName = String(folder.lowercased().map { $0.isLetter || $0.isNumber ? $0 : "_" })

let settings: [SwiftSetting] = [
    .unsafeFlags(["-package-name", packageName]),
    // CorpusTests compiles the same files. `canImport` cannot tell the two apart where they share a build folder.
    .define("RAFT_FUZZER"),
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
]

/// Both targets name all of these, because SwiftPM notices changes only in what a target names.
let products: [Target.Dependency] = [
    .product(name: "RaftActors", package: "swift-raft"),
    .product(name: "RaftServer", package: "swift-raft"),
    .product(name: "campaigns", package: "swift-raft"),  // Exists only with RAFT_TEST_TARGETS=all.
    .product(name: "ArgumentParser", package: "swift-argument-parser"),
    .product(name: "Logging", package: "swift-log"),
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOEmbedded", package: "swift-nio"),
    .product(name: "NIOHPACK", package: "swift-nio-http2"),
    .product(name: "NIOHTTP2", package: "swift-nio-http2"),
]

let package = Package(
    name: "swift-raft-fuzzing",
    products: [.executable(name: "raft-fuzz", targets: ["RaftFuzz"])],
    dependencies: [
        // By name, because the folder of a clone may have any name.
        .package(name: "swift-raft", path: "../../.."),
        .package(url: "https://github.com/apple/swift-nio", from: "2.95.0"),
        .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.5.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
    ],
    targets: [
        .target(name: "CFuzzer"),
        // The code of `raft` that parses flags, files and the answers of etcd. These are links to its sources, because
        // no package can depend on a program, or on a module that only the program uses.
        .target(
            name: "RaftCommandParts",
            dependencies: products,
            packageAccess: false, swiftSettings: settings),
        .executableTarget(
            name: "RaftFuzz",
            dependencies: products + ["CFuzzer", "RaftCommandParts"],
            packageAccess: false, swiftSettings: settings),
    ]
)
