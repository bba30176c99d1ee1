// swift-tools-version: 6.2.3
import CompilerPluginSupport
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

/// Adds what only CI builds. It changes no other target, so an existing build only gains some.
let buildsCompatibility = Context.environment["RAFT_COMPATIBILITY"] != nil

/// `swift test --filter` compiles every test, which takes longer than running them. So `RAFT_TEST_TARGETS` chooses here.
enum TestChoice: Equatable {
    /// The default: those in `essentialTests`.
    case essential
    /// `RAFT_TEST_TARGETS=all`
    case all
    /// `RAFT_TEST_TARGETS=RaftTests,PaperTests` keeps only these targets and what they need. They are built incrementally
    /// and with debug information.
    case only([String])
}
let testChoice: TestChoice =
    switch Context.environment["RAFT_TEST_TARGETS"] ?? "" {
    case "": buildsCompatibility ? .all : .essential
    case "all": .all
    case let list: .only(list.split { $0 == "," || $0.isWhitespace }.map(String.init))
    }

/// Saves a third of the first build: each compiler process expands the macros of Swift Testing anew, and debug information
/// writes each expansion to a file.
let wholeModule = [
    "-whole-module-optimization", "-disable-batch-mode", "-no-emit-module-separately-wmo", "-num-threads", "1",
    "-Xfrontend", "-gnone",
]
let unoptimized = SwiftSetting.unsafeFlags(["-Onone"], .when(configuration: .release))
/// A release build tests the optimized modules. Optimizing the tests too would take over ten minutes for `RaftTests` alone.
let testSettings: [SwiftSetting] =
    [unoptimized]
    + ([.essential, .all].contains(testChoice) ? [.unsafeFlags(wholeModule, .when(configuration: .debug))] : [])

/// What only nodes need that speak over a network, and their programs. `traits: []` beside the dependency on this package
/// leaves it out: then SwiftPM fetches nothing but swift-collections and swift-log.
let networking = "Networking"
/// `@GeneratedCoding`. It is off by default, because swift-syntax takes minutes to build.
let macros = "Macros"

let package = Package(
    name: "swift-raft",
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "Raft", targets: ["Raft"]),
        .library(name: "RaftLifecycle", targets: ["RaftLifecycle"]),
        .library(name: "RaftMetrics", targets: ["RaftMetrics"]),
        .library(name: "RaftTracing", targets: ["RaftTracing"]),
        .library(name: "RaftNodes", targets: ["RaftNodes"]),
        .library(name: "RaftApplication", targets: ["RaftApplication"]),
        .library(name: "RaftActors", targets: ["RaftActors"]),
        .library(name: "RaftStorage", targets: ["RaftStorage"]),
        .library(name: "RaftTransport", targets: ["RaftTransport"]),
        .library(name: "RaftClient", targets: ["RaftClient"]),
        .library(name: "RaftServer", targets: ["RaftServer"]),
        .library(name: "RaftSimulation", targets: ["RaftSimulation"]),
        // Its folder is not `raft`: that would be `Raft` on a disk that does not tell the two apart.
        .executable(name: "raft", targets: ["RaftCommand"]),
        // `raft` without the key-value server, and so without LMDB.
        .executable(name: "raft-admin", targets: ["RaftAdminCommand"]),
        .executable(name: "raft-simulate", targets: ["RaftSimulateCommand"]),
    ],
    traits: [
        .trait(
            name: networking,
            description: "Nodes over TLS, clients, the programs, metrics, tracing and service lifecycles."),
        .trait(name: macros, description: "The attribute @GeneratedCoding, which needs swift-syntax."),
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
        .package(url: "https://github.com/swiftlang/swift-syntax", "602.0.0"..<"604.0.0"),
    ]
)

// The map of the project: one folder for each layer, from the core upwards. A module may import those that it names, and
// all that they may import. ModuleGraphTests checks that, the order of the layers, and what must stay out of each product.

// MARK: Consensus and its storage, without sockets

package.targets += [
    .target(name: "CChecksum"),
    // `RAFT_POSIX=1` replaces the calls that only Linux has, to test what other systems use.
    .target(
        name: "CPlatform", cSettings: Context.environment["RAFT_POSIX"] == "1" ? [.define("RAFT_POSIX")] : [],
        linkerSettings: [.linkedLibrary("dispatch", .when(platforms: [.linux]))]),
    library("RaftPlatform", ["CPlatform"]),  // The C library, and all that differs between systems.
    library("Raft", ["RaftPlatform", "CChecksum", "DequeModule", "HeapModule", "Logging"]),
    library("RaftStorage", ["Raft"]),  // The data directory.
    library("RaftHistory", ["Raft"]),  // Checks linearizability for the campaigns, `raft bench` and `raft-chaos`.
].located(in: "Sources/Core")

// MARK: Calls over mutual TLS

package.targets += [
    .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"]), .brew(["openssl@3"])]),
    .systemLibrary(
        name: "CProtobufC", pkgConfig: "libprotobuf-c", providers: [.apt(["libprotobuf-c-dev"]), .brew(["protobuf-c"])]),
    .target(name: "CRaftProtos", dependencies: ["CProtobufC"]),
    library("RaftTransport", ["Raft", "COpenSSL", "CRaftProtos", "CoreMetrics", "NIOCore", "NIOHTTP1", "NIOPosix"]),
    library("RaftProtocol", ["RaftTransport"]),  // The messages of clients and administrators.
    library("RaftRouting", ["RaftProtocol"]),  // Sends them: connections, retries, sessions, `AdminClient`.
].located(in: "Sources/Network")

// MARK: Programming models on top of a state machine

package.targets += [
    library("RaftApplication", ["Raft"])  // Time, timers, effects and replicated actors.
].located(in: "Sources/Models")

// MARK: Running nodes and hosts, for any state machine

package.targets += [
    // One adapter for each package, so that a program links only those that it uses.
    library("RaftLifecycle", ["Raft", "ServiceLifecycle"]),
    library("RaftMetrics", ["Raft", "CoreMetrics"]),
    library("RaftTracing", ["Raft", "Tracing"]),
    library("RaftGroups", ["RaftStorage"]),  // Many groups on one host.
    // What every serving process has: listeners, certificates, backups, metrics and the audit log.
    library("RaftProcess", ["RaftProtocol", "RaftStorage", "RaftMetrics"]),
    library("RaftCommandLine", ["RaftProcess", "RaftRouting", "ArgumentParser"]),  // Flags, signals, `serve` and `dev`.
    // One durable node with a program's state machine, its `main`, and its clients.
    library("RaftNodes", ["RaftCommandLine", "RaftApplication", "RaftLifecycle"]),
    library("RaftActors", ["RaftNodes", "RaftGroups"]),  // Hosts of many groups, and services of actors.
].located(in: "Sources/Runtime")

// MARK: The key-value server

package.targets += [
    .systemLibrary(name: "CLMDB", pkgConfig: "lmdb", providers: [.apt(["liblmdb-dev"]), .brew(["lmdb"])]),
    .target(name: "CIndexPages", dependencies: ["CChecksum"]),
    .target(name: "CKeyValueProtos", dependencies: ["CRaftProtos"]),
    .target(name: "CEtcdProtos", dependencies: ["CProtobufC"]),
    library("RaftKeyValueModel", ["Raft"]),  // The types that the state machine and its clients share.
    library("RaftKeyValue", ["RaftKeyValueModel", "CIndexPages", "CKeyValueProtos", "CLMDB"]),
    library("RaftClient", ["RaftKeyValueModel", "RaftRouting", "CKeyValueProtos"]),
    library("RaftEtcd", ["RaftKeyValueModel", "RaftTransport", "CEtcdProtos"]),  // Serves etcd's clients.
    library("RaftEtcdClient", ["RaftEtcd", "NIOHPACK", "NIOHTTP2"]),  // Reads the source of an import.
    library("RaftServer", ["RaftProcess", "RaftKeyValue", "RaftClient", "RaftEtcd"]),
].located(in: "Sources/KeyValue")

// MARK: The programs `raft` and `raft-admin`

package.targets += [
    // Commands for any cluster.
    library("RaftAdminTool", ["RaftCommandLine", "RaftApplication", "RaftGroups", "RaftKeyValueModel"]),
    program("RaftAdminCommand", ["RaftAdminTool"]),
    library("RaftBench", ["RaftAdminTool", "RaftClient", "RaftHistory"]),  // The load of `raft bench` and `raft-chaos`.
    program("RaftCommand", ["RaftBench", "RaftServer", "RaftEtcdClient"]),
].located(in: "Sources/Tools")

// MARK: The simulator

package.targets += [
    library("RaftSimulation", ["RaftApplication", "RaftStorage"])
].located(in: "Sources/Simulation")

// MARK: The project's own campaigns in that simulator, and the program `raft-simulate`

package.targets += [
    // Random runs and their clients, scenarios, hosts, repairs, crash states and mutants.
    library("RaftCampaigns", ["RaftSimulation", "RaftGroups", "RaftHistory"]),
    library("RaftKeyValueSimulation", ["RaftCampaigns", "RaftServer"]),
    library("RaftServiceSimulation", ["RaftCampaigns", "RaftActors", "RaftAdminTool"]),  // Actors, as deployed.
    program("RaftSimulateCommand", ["RaftServiceSimulation", "RaftKeyValueSimulation", "ArgumentParser"]),
].located(in: "Tests/Campaigns")
// The fuzz targets, which are a separate package, include the parser of scenarios.
if testChoice != .essential { package.products.append(.library(name: "campaigns", targets: ["RaftCampaigns"])) }

// MARK: The program `raft-chaos`, which injects faults into real clusters

if testChoice != .essential {
    package.products += [
        .executable(name: "raft-chaos", targets: ["RaftChaos"]),
        // Preloaded into nodes by `raft-chaos power`.
        .library(name: "drop-unsynced", type: .dynamic, targets: ["CDropUnsynced"]),
    ]
    package.targets += [
        .target(name: "CDropUnsynced"),  // Replaces the system calls of whatever is linked with it.
        program("RaftChaos", ["RaftBench"]),
    ].located(in: "Tests/Programs")
}

// MARK: Examples

package.targets += [
    .systemLibrary(
        name: "CSQLite", path: "Examples/StateMachines/CSQLite", pkgConfig: "sqlite3",
        providers: [.apt(["libsqlite3-dev"]), .brew(["sqlite"])]),
    // Starts a server for a client's example.
    library("ExamplesSupport", ["RaftServer"], path: "Examples/KeyValue/Support"),
]
let examples = [
    runtimeExample("Actors/Counter", "RaftActors"),
    runtimeExample("Actors/JobQueue", "RaftActors"),
    runtimeExample("Actors/Bank", "RaftActors"),
    runtimeExample("StateMachines/Durable", "RaftNodes"),
    runtimeExample("StateMachines/Reminders", "RaftNodes"),
    runtimeExample("StateMachines/Scheduler", "RaftNodes"),
    runtimeExample("StateMachines/Upgrade", "RaftNodes"),
    example("StateMachines/InMemory", ["Raft"]),
    example("StateMachines/OwnTransport", ["RaftTransport"]),
    example("StateMachines/Ledger", ["RaftStorage"]),
    example("StateMachines/SQLite", ["RaftStorage", "CSQLite"]),
    example("KeyValue/Discovery", ["ExamplesSupport"]),
    example("KeyValue/Election", ["ExamplesSupport"]),
]
package.targets += examples

// MARK: The tests of each module

package.targets += [
    library("TestSupport", ["Raft"], path: "Tests/Support"),
    // A program that is not deterministic.
    .executableTarget(
        name: "LoadedDice", dependencies: ["RaftActors"], path: "Tests/Programs/LoadedDice", packageAccess: false),
    .target(name: "CProtobufSpy", dependencies: ["CProtobufC"], path: "Tests/Programs/CProtobufSpy"),
]
package.targets += [
    tests(of: "RaftPlatform"),
    tests(of: "Raft"),
    tests(of: "RaftStorage", ["RaftSimulation"]),
    tests(of: "RaftHistory"),
    tests("PaperTests", ["Raft"]),
    tests("CodingTests", ["Raft"]),
    tests("RaftMacrosTests", ["CodingTests", "RaftSimulation"]),  // Empty without the trait.
].located(in: "Tests/Core")
package.targets += [
    tests(of: "RaftTransport", ["MetricsTestKit"]),
    tests(of: "RaftProtocol"),
    tests(of: "RaftRouting"),
].located(in: "Tests/Network")
package.targets += [
    tests(of: "RaftApplication", ["RaftSimulation"])
].located(in: "Tests/Models")
package.targets += [
    tests(of: "RaftGroups", ["RaftCampaigns"]),
    tests(of: "RaftLifecycle"),
    tests(of: "RaftMetrics", ["MetricsTestKit"]),
    tests(of: "RaftTracing", ["InMemoryTracing", "RaftActors"]),
    tests(of: "RaftProcess"),
    tests(of: "RaftNodes", ["DurableExample", "RemindersExample"]),
    tests(of: "RaftCommandLine"),
    tests(of: "RaftActors", ["CProtobufSpy", "NIOEmbedded"]),
    tests("RuntimeTests", ["RaftActors"]),  // Nodes, hosts and clients over TLS.
].located(in: "Tests/Runtime")
package.targets += [
    tests(of: "RaftKeyValueModel"),
    tests(of: "RaftKeyValue", ["RaftSimulation"]),
    tests(of: "RaftClient"),
    tests(of: "RaftEtcd", ["NIOEmbedded", "NIOHPACK", "NIOHTTP2"]),
    tests(of: "RaftServer", ["RaftEtcdClient"]),
    tests(of: "RaftEtcdClient"),
].located(in: "Tests/KeyValue")
package.targets += [
    tests(of: "RaftAdminTool"),
    tests(of: "RaftBench"),
    tests(of: "RaftChaos"),
    tests(of: "RaftCommand", exclude: ["kubernetes-schema.json"]),
].located(in: "Tests/Tools")
package.targets += [
    tests(of: "RaftSimulation", exclude: ["mutants.txt", "seeds.txt"]),
    tests(of: "RaftCampaigns"),
    tests(of: "RaftKeyValueSimulation"),
    tests(of: "RaftServiceSimulation"),
    tests(of: "RaftSimulateCommand"),
    tests("ScenarioTests", ["RaftCampaigns"], exclude: ["mutants.txt"]),  // Runs Tests/Data/Scenarios.
].located(in: "Tests/Simulation")

// MARK: The tests of the whole

package.targets += [
    tests("TidyTests", []),  // The house rules.
    // Runs Tests/Programs/Fuzzing/Corpus.
    tests("CorpusTests", ["RaftCommand", "RaftActors", "RaftCampaigns", "NIOEmbedded"]),
    tests("TransportConformanceTests", ["RaftSimulation", "OwnTransportExample"]),
    // Real processes.
    tests("FailoverTests", ["RaftCommand"]),
    tests(
        "IntegrationTests",
        ["RaftCommand", "RaftAdminCommand", "RaftSimulateCommand", "RaftChaos", "LoadedDice"] + examples.map(\.name)),
    tests(
        "ExamplesTests",
        ["RaftSimulation"]
            + ["Bank", "Counter", "Durable", "InMemory", "JobQueue", "Ledger", "Scheduler", "SQLite"].map {
                "\($0)Example"
            }),
].located(in: "Tests/EndToEnd")

// MARK: What only CI builds

if buildsCompatibility {
    package.targets += [
        released("JobQueue", "RaftNodes"),
        released("Bank", "RaftActors"),
        released("ActorQueue", "RaftActors"),
        released("ActorRelay", "RaftActors"),
        released("ActorDiary", "RaftActors"),
        released("BankBackups", "RaftActors"),
        released("Poll", "RaftNodes"),
        // Runs optimized.
        program("LongRuns", ["RaftServiceSimulation", "RaftKeyValueSimulation"], path: "Tests/Programs/LongRuns"),
        // The service and the load of .ci/campaigns/actors.
        .executableTarget(
            name: "ActorCampaign", dependencies: ["RaftActors"], path: "Tests/Programs/ActorCampaign",
            packageAccess: false
        ),
        .executableTarget(
            name: "RestartCampaign", dependencies: ["RaftActors"], path: "Tests/Programs/RestartCampaign",
            packageAccess: false),
    ]
    // Opens the recorded data, with the launchers of the other tests of processes.
    let programs = package.targets.filter { $0.type == .executable && $0.name.hasPrefix("Released") }
    let compatibilityTests = tests("CompatibilityTests", ["IntegrationTests"] + programs.map(\.name))
    package.targets += [compatibilityTests].located(in: "Tests/EndToEnd")
}

// MARK: The benchmarks

// They need Linux. Users and tests do not build them.
if Context.environment["RAFT_BENCHMARKS"] != nil {
    package.products += [
        .executable(name: "raft-benchmark", targets: ["RaftBenchmark"]),
        .executable(name: "actor-benchmark", targets: ["ActorBenchmark"]),
        .executable(name: "vote-benchmark", targets: ["VoteBenchmark"]),
    ]
    package.targets += [
        .target(name: "CBareTLS", dependencies: ["COpenSSL"]),  // A baseline: bare OpenSSL.
        library("Benchmarking", ["RaftClient", "CBareTLS", "NIOHPACK"]),  // Processes, load, baselines and statistics.
        program("RaftBenchmark", ["Benchmarking", "RaftActors"]),  // One folder for each command.
        program("ActorBenchmark", ["RaftActors"]),
        // It is the program of the manual, so it sees only what is public.
        .executableTarget(
            name: "VoteBenchmark", dependencies: ["RaftNodes"], packageAccess: false, swiftSettings: settings),
    ].located(in: "Benchmarks/Sources")
    package.targets += [tests(of: "Benchmarking")].located(in: "Benchmarks/Tests")
}

// MARK: The choice of tests

/// What `swift test` builds and runs.
let essentialTests = [
    "RaftTests", "PaperTests",  // Rules, roles and the supervisor.
    "RaftStorageTests",
    "RaftTransportTests",  // Frames, calls and mutual TLS.
    "ScenarioTests",  // Simulated clusters.
    "RaftApplicationTests",  // Actors, timers and effects.
    "FailoverTests",
]

let graph = ModuleGraph(package.targets)
switch testChoice {
case .all:
    break
case .essential:
    package.targets.removeAll { $0.isTest && !essentialTests.contains($0.name) }
case .only(let names):
    for name in names where !package.targets.contains(where: { $0.name == name }) {
        let known = package.targets.filter(\.isTest).map(\.name).joined(separator: ", ")
        fatalError("RAFT_TEST_TARGETS names \(name), which is no target; give `all`, or some of these: \(known)")
    }
    var needed = Set(names + graph.dependencies(beneath: names))
    // `raft-chaos` preloads it into nodes, and must not be linked with it.
    if needed.contains("RaftChaos") { needed.insert("CDropUnsynced") }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { product in
        let targets = (product as? Product.Library)?.targets ?? (product as? Product.Executable)?.targets ?? []
        return !needed.isSuperset(of: targets)
    }
}

// MARK: Complete lists of dependencies

// SwiftPM compiles a module again only when one that it names has changed. A module further up would keep the old layout
// of a struct, and corrupt memory. So each target and each product names all that lies beneath it. .ci/checks/build-plan
// checks the result.
for target in package.targets {
    target.dependencies = graph.dependencies(beneath: [target.name]).map(dependency)
}
package.products = package.products.map { product in
    guard let library = product as? Product.Library else { return product }
    let beneath = graph.dependencies(beneath: library.targets).filter(graph.libraries.contains)
    return .library(name: library.name, type: library.type, targets: library.targets + beneath)
}

// MARK: The macro

// It runs in the compiler, so it is added after those lists: no program links what lies beneath it.
package.targets += [
    macro(
        "RaftMacros", ["SwiftCompilerPlugin", "SwiftParser", "SwiftSyntax", "SwiftSyntaxBuilder", "SwiftSyntaxMacros"])
].located(in: "Sources/Core")
package.targets.first { $0.name == "Raft" }?.dependencies.append(
    .target(name: "RaftMacros", condition: .when(traits: [macros])))

struct ModuleGraph {
    /// The targets that a library product can contain.
    let libraries: Set<String>
    private var direct: [String: [String]] = [:]

    init(_ targets: [Target]) {
        libraries = Set(targets.filter { $0.type == .regular }.map(\.name))
        for target in targets {
            direct[target.name] = target.dependencies.map { dependency in
                switch dependency {
                case .targetItem(let name, _), .byNameItem(let name, _), .productItem(let name, _, _, _): name
                @unknown default: fatalError("\(target.name) has an unknown kind of dependency")
                }
            }
        }
    }

    /// Our targets and other packages' products that `roots` need, directly or not.
    func dependencies(beneath roots: [String]) -> [String] {
        var found: Set<String> = []
        var waiting = roots
        while let next = waiting.popLast() {
            waiting += direct[next, default: []].filter { found.insert($0).inserted }
        }
        return found.sorted()
    }
}

// MARK: Kinds of targets

extension [Target] {
    /// Gives each target the folder with its name within `folder`.
    func located(in folder: String) -> [Target] {
        for target in self { target.path = "\(folder)/\(target.name)" }
        return self
    }
}

func dependency(_ name: String) -> Target.Dependency {
    func networked(_ package: String) -> Target.Dependency {
        .product(name: name, package: package, condition: .when(traits: [networking]))
    }
    return switch name {
    case "DequeModule", "HeapModule": .product(name: name, package: "swift-collections")
    case "Logging": .product(name: name, package: "swift-log")
    case "ArgumentParser": networked("swift-argument-parser")
    case "CoreMetrics", "MetricsTestKit": networked("swift-metrics")
    case "NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix": networked("swift-nio")
    case "NIOHPACK", "NIOHTTP2": networked("swift-nio-http2")
    case "ServiceLifecycle": networked("swift-service-lifecycle")
    case "Tracing", "InMemoryTracing": networked("swift-distributed-tracing")
    default: .target(name: name)
    }
}

func library(_ name: String, _ uses: [String], path: String? = nil) -> Target {
    .target(name: name, dependencies: uses.map(dependency), path: path, swiftSettings: settings)
}

func program(_ name: String, _ uses: [String], path: String? = nil) -> Target {
    .executableTarget(name: name, dependencies: uses.map(dependency), path: path, swiftSettings: settings)
}

func macro(_ name: String, _ uses: [String]) -> Target {
    .macro(
        name: name,
        dependencies: uses.map { .product(name: $0, package: "swift-syntax", condition: .when(traits: [macros])) },
        swiftSettings: settings)
}

func tests(_ name: String, _ uses: [String], exclude: [String] = []) -> Target {
    .testTarget(
        name: name, dependencies: (uses + ["TestSupport"]).map(dependency), exclude: exclude,
        swiftSettings: settings + testSettings)
}

func tests(of module: String, _ uses: [String] = [], exclude: [String] = []) -> Target {
    tests("\(module)Tests", [module] + uses, exclude: exclude)
}

func name(ofExample path: String) -> String { "\(path.drop { $0 != "/" }.dropFirst())Example" }

func example(_ path: String, _ uses: [String]) -> Target {
    program(name(ofExample: path), uses, path: "Examples/\(path)")
}

/// Like a reader's package, it has the default settings and sees only what is public.
func runtimeExample(_ path: String, _ product: Target.Dependency) -> Target {
    .executableTarget(
        name: name(ofExample: path), dependencies: [product], path: "Examples/\(path)", packageAccess: false)
}

/// A program whose data is recorded for the releases. It is never optimized, which saves CI minutes; the examples try the
/// optimizer.
func released(_ name: String, _ product: Target.Dependency) -> Target {
    .executableTarget(
        name: "Released\(name)", dependencies: [product], path: "Tests/Data/Compatibility/Programs/\(name)",
        packageAccess: false, swiftSettings: [unoptimized])
}
