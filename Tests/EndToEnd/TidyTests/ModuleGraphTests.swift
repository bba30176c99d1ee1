import Foundation
import TestSupport
import Testing

@Suite("The graph of modules", .heavy)
struct ModuleGraphTests {
    private let manifest: String
    /// The direct dependencies of each target.
    private var graph: [String: [String]] = [:]
    /// The files of each Swift module.
    private let modules = Dictionary(grouping: TidyTests.sources) { String($0.path.split(separator: "/")[2]) }

    init() throws {
        manifest = try String(contentsOf: Repository.file("Package.swift"), encoding: .utf8)
        for target in manifest.matches(of: /\(\s*(?:name: )?"(\w+)",\s*(?:dependencies: )?\[([^\]]*)\]/) {
            graph[String(target.1)] = target.2.matches(of: /"(\w+)"/).map { String($0.1) }
        }
    }

    private func compiled(for module: String) -> Set<String> {
        graph[module, default: []].reduce([module]) { $0.union(compiled(for: $1)) }
    }

    @Test(
        "A product compiles nothing that its users do not need",
        arguments: [
            ("Raft", "Raft(?!Platform).|NIO|Proto|SSL"),
            ("RaftNodes", "Groups|Actors|KeyValue|Etcd|RaftClient|LMDB|HTTP2|Simulation"),
            ("RaftActors", "KeyValue|Etcd|RaftClient|LMDB|IndexPages|HTTP2|Simulation"),
            ("RaftProcess", "RaftRouting|RaftApplication|RaftGroups"),
            ("RaftClient", "Etcd|LMDB|RaftStorage"),
            ("RaftServer", "HTTP2|HPACK|RaftHistory|CommandLine|RaftGroups|RaftNodes"),
            ("RaftSimulation", "RaftCampaigns|RaftGroups|RaftHistory|KeyValue|NIO"),
            ("RaftAdminCommand", "RaftKeyValue$|Etcd|RaftClient|RaftServer|LMDB|IndexPages|HTTP2|Simulation"),
            ("RaftCommand", "Simulation|Chaos|DropUnsynced"),
        ])
    func products(product: String, unwanted: String) throws {
        let (all, pattern) = (compiled(for: product), try Regex(unwanted))
        #expect(all.contains("CChecksum"))
        #expect(all.filter { $0.contains(pattern) } == [])
    }

    @Test("RaftNodes passes on only Raft and its applications as whole modules")
    func plainExports() throws {
        let lines = try #require(modules["RaftNodes"]).flatMap(\.lines)
        let whole = lines.compactMap { $0.wholeMatch(of: /@_exported public import (\w+)/)?.1 }
        #expect(whole == ["Logging", "Raft", "RaftApplication"])
    }

    /// SwiftPM lets a module import whatever happens to be built before it.
    @Test("A module imports only what is beneath it")
    func imports() throws {
        let known = Set(graph.keys).union(graph.values.joined())
        for (module, files) in modules {
            try #require(graph[module] != nil, "the dependencies of \(module) were not found in Package.swift")
            let foreign = known.subtracting(compiled(for: module))
            for file in files {
                for line in file.lines.prefix(30) where line.contains("import ") && !line.contains("//") {
                    let name = String(line.split(separator: " ").last?.prefix { $0 != "." } ?? "")
                    #expect(!foreign.contains(name), "\(file.path) imports \(name), which is not beneath \(module)")
                }
            }
        }
    }

    /// With the test above, this also holds for the imports of each file.
    @Test("A module depends on no layer above its own")
    func layers() throws {
        let layers = try Layer.ofModules()
        #expect(Set(layers.values) == Set(Layer.allCases))
        for (module, layer) in layers {
            let above = graph[module, default: []].filter { layers[$0].map(layer.isBelow) ?? false }
            #expect(above == [], "\(module) is in \(layer.rawValue); move what it needs into that layer or a lower one")
        }
    }

    /// `raft-admin` is only a list of commands; IntegrationTests runs it.
    @Test("Each module has its own tests")
    func tests() {
        func hasTests(_ module: String) -> Bool {
            manifest.contains("tests(of: \"\(module)\"") || manifest.contains("tests(\"\(module)Tests\"")
        }
        #expect(modules.keys.filter { $0 != "RaftAdminCommand" && !hasTests($0) } == [])
    }
}
