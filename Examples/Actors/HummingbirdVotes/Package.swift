// swift-tools-version: 6.2
import PackageDescription

// This is a separate package, so that users of swift-raft do not have to fetch Hummingbird.
let package = Package(
    name: "votes",
    platforms: [.macOS(.v15)],
    dependencies: [
        .package(name: "swift-raft", path: "../../.."),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.0.0"),
    ],
    targets: [
        .executableTarget(
            name: "Votes",
            dependencies: [
                .product(name: "RaftActors", package: "swift-raft"),
                .product(name: "Hummingbird", package: "hummingbird"),
            ])
    ]
)
