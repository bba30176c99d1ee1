import ArgumentParser
import Foundation
import Raft
import RaftProcess
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import RaftAdminTool
@testable import RaftCommand

/// Checks the files of Deploy/Kubernetes without a cluster: their fields, and what the program does with them.
@Suite("The manifests for Kubernetes")
struct KubernetesTests {
    private static let schema = Repository.file("Tests/Tools/RaftCommandTests/kubernetes-schema.json")
    private static let folder = Repository.file("Deploy/Kubernetes")

    private static func objects(_ name: String) throws -> [YAML] {
        try YAML.documents(String(contentsOf: folder.appending(path: name), encoding: .utf8))
    }

    private let members: YAML
    private let firstStart: YAML
    private let certificates: [YAML]

    init() throws {
        members = try #require(try Self.objects("raft.yaml").first { $0["kind"].string == "StatefulSet" })
        firstStart = try #require(try Self.objects("first-start.yaml").first)
        certificates = try Self.objects("certificates.yaml").filter { $0["kind"].string == "Certificate" }
    }

    private var pod: YAML { members["spec"]["template"]["spec"] }
    private var container: YAML { pod["containers"][0] }

    /// The environment of the program in one pod, as Kubernetes makes it.
    ///
    /// - Parameter isFirstStart: whether first-start.yaml is applied.
    private func environment(of member: Int, isFirstStart: Bool) throws -> [String: String] {
        let labels = ["apps.kubernetes.io/pod-index": "\(member)", "topology.kubernetes.io/zone": "eu-\(member)"]
        var environment: [String: String] = [:]
        for variable in container["env"].elements {
            let name = try #require(variable["name"].string)
            let source = variable["valueFrom"]
            if var text = variable["value"].string {
                for (name, value) in environment { text = text.replacing("$(\(name))", with: value) }
                #expect(!text.contains("$("), "\(name) uses a variable that is not defined before it")
                environment[name] = text
            } else if let path = source["fieldRef"]["fieldPath"].string {
                let label = try #require(path.firstMatch(of: /^metadata\.labels\['(.*)'\]$/)).output.1
                #expect(labels[String(label)] != nil)
                environment[name] = labels[String(label)]
            } else {
                let reference = source["configMapKeyRef"]
                #expect(reference["name"] == firstStart["metadata"]["name"] && reference["optional"] == .bool(true))
                if isFirstStart { environment[name] = firstStart["data"][reference["key"].string ?? ""].string }
            }
        }
        return environment
    }

    private func configuration(of member: Int, isFirstStart: Bool, as kind: NodeStart.Starter = .server) throws
        -> ProcessSettings
    {
        let environment = try environment(of: member, isFirstStart: isFirstStart)
        #expect(container["args"].strings == ["serve"])
        #expect(SettingValues.misspelled(environment.keys, for: kind) == [])
        return try ServePlan(kind, SettingValues { environment[$0] }).process
    }

    @Test(
        "Kubernetes and cert-manager know every field",
        arguments: ["raft.yaml", "first-start.yaml", "certificates.yaml", "shell.yaml"])
    func fields(file: String) throws {
        let schema = try ObjectSchema(Self.schema)
        let objects = try Self.objects(file)
        #expect(!objects.isEmpty)
        for object in objects {
            #expect(schema.mistakes(object) == [])
            #expect(object["metadata"]["namespace"] == .string("raft"))
        }
    }

    @Test("The check of fields finds a wrong name and a wrong type")
    func selfTest() throws {
        let schema = try ObjectSchema(Self.schema)
        let service = """
            apiVersion: v1
            kind: Service
            spec:
              selectr:
                a: b
              ports:
                - port: "7001"
            """
        let mistakes = try YAML.documents(service).flatMap(schema.mistakes)
        #expect(mistakes.count == 2 && mistakes.contains("Service.spec: there is no field selectr"))
        for text in ["a: [1]", "a: b # c", "a: 1\na: 2", "a:\n    b: 1\n  c: 2", "a: yes"] {
            #expect(throws: YAML.Mistake.self) { try YAML.documents(text) }
        }
    }

    @Test("The first start creates one cluster of all members, and later starts never create another")
    func starts() throws {
        let count = 3
        #expect(members["spec"]["replicas"] == .integer(count) && members["spec"]["ordinals"]["start"] == .integer(1))
        var lists: Set<ClusterConfiguration> = []
        for member in 1...count {
            let first = try configuration(of: member, isFirstStart: true)
            #expect(first.node.id == NodeID(UInt64(member)) && first.origin == .bootstrap)
            #expect(first.node.zone == "eu-\(member)")
            let list = try #require(first.members)
            #expect(list.voters.count == count)
            let service = try #require(members["spec"]["serviceName"].string)
            #expect(list.address(of: first.node.id) == "raft-\(member).\(service).raft.svc:7001")
            lists.insert(list)
            let later = try configuration(of: member, isFirstStart: false)
            #expect(later.origin == .refuse && later.members == nil)
        }
        #expect(lists.count == 1)
        #expect(members["spec"]["podManagementPolicy"] == .string("Parallel"), "no member is ready without a majority")
    }

    @Test("The program of a state machine takes every variable of the pods")
    func nodeProgram() throws {
        let first = try configuration(of: 2, isFirstStart: true, as: .program)
        #expect(first.origin == .bootstrap && first.members?.voters == [1, 2, 3])
        #expect(first.health != nil && first.metrics != nil)
        #expect(try configuration(of: 2, isFirstStart: false, as: .program).origin == .refuse)
    }

    @Test("The same manifests run a service of actors")
    func actors() throws {
        let first = try configuration(of: 2, isFirstStart: true, as: .host)
        #expect(first.origin == .bootstrap && first.hosts.count == 3)
        let later = try configuration(of: 2, isFirstStart: false, as: .host)
        #expect(later.origin == .refuse && later.hosts == first.hosts.filter { $0.key == 2 })
    }

    /// Returns the certificate whose secret is mounted at a path of the container.
    private func certificate(at path: String, key: String, in pod: YAML) throws -> YAML {
        let mount = try #require(
            pod["containers"][0]["volumeMounts"].elements.first {
                path.hasPrefix(($0["mountPath"].string ?? "?") + "/")
            })
        let volume = try #require(pod["volumes"].elements.first { $0["name"] == mount["name"] })
        #expect(volume["projected"]["defaultMode"] == .integer(0o440), "a key may be read by root and its group")
        let relative = path.dropFirst((mount["mountPath"].string ?? "").count + 1)
        let secret = try #require(
            volume["projected"]["sources"].elements.first { source in
                source["secret"]["items"].elements.contains {
                    $0["path"].string == String(relative) && $0["key"].string == key
                }
            })
        return try #require(certificates.first { $0["spec"]["secretName"] == secret["secret"]["name"] })
    }

    @Test("Each member uses the certificate with its own identity")
    func identities() throws {
        for member in 1...3 {
            let configuration = try configuration(of: member, isFirstStart: false)
            for (path, key) in [
                (configuration.tls.certificate, "tls.crt"), (configuration.tls.key, "tls.key"),
                (configuration.tls.ca, "ca.crt"),
            ] {
                let certificate = try certificate(at: path, key: key, in: pod)
                #expect(certificate["spec"]["uris"].strings == ["raft://\(configuration.node.cluster)/peer/\(member)"])
                // Prometheus and clients of etcd check the name.
                let names = Set(certificate["spec"]["dnsNames"].strings)
                #expect(names.isSuperset(of: ["raft-\(member).members.raft.svc", "raft.raft.svc"]))
                #expect(names.allSatisfy { !$0.hasPrefix("raft-") || $0.hasPrefix("raft-\(member).") })
                #expect(Set(certificate["spec"]["usages"].strings).isSuperset(of: ["server auth", "client auth"]))
            }
        }
    }

    @Test("The probes ask at the socket where the node answers")
    func probes() throws {
        func health(_ probe: String) throws -> Health {
            let command = container[probe]["exec"]["command"].strings
            #expect(command.first == "raft")
            return try #require(try RaftCommand.parseAsRoot(Array(command.dropFirst())) as? Health)
        }
        #expect(try !health("readinessProbe").live && health("livenessProbe").live)
        // Both the node and the probes read RAFT_HEALTH.
        let path = try #require(try configuration(of: 1, isFirstStart: false).health)
        #expect(container["volumeMounts"].elements.contains { path.hasPrefix(($0["mountPath"].string ?? "?") + "/") })
    }

    @Test("restart.sh deletes a pod that is not ready, but none whose state cannot be read")
    func restart() async throws {
        let directory = try TemporaryDirectory()
        let kubectl = """
            #!/bin/sh
            case "$*" in
            "get pods "*) echo pod/raft-1 pod/raft-2 ;;
            get*statefulset*) echo new ;;
            get*pod/raft-1*Ready*) [ -e done ] && echo True ;;
            get*pod/raft-2*Ready*) [ -e done ] && echo True || echo False ;;
            get*pod/*) [ -e done ] && echo new || echo old ;;
            delete*) echo "$4" >>done ;;
            esac
            """
        try PlainFile.replace(directory.file("kubectl"), with: kubectl, mode: 0o755)
        let script = Process()
        (script.executableURL, script.arguments) = (URL(filePath: "/bin/sh"), [Self.folder.path + "/restart.sh"])
        (script.currentDirectoryURL, script.standardOutput) = (URL(filePath: directory.path), FileHandle.nullDevice)
        script.environment = ["PATH": directory.path + ":/usr/bin:/bin"]
        let code: Int32 = try await withCheckedThrowingContinuation { continuation in
            script.terminationHandler = { continuation.resume(returning: $0.terminationStatus) }
            do { try script.start() } catch { continuation.resume(throwing: error) }
        }
        #expect(code == 0)
        #expect(try String(contentsOfFile: directory.file("done"), encoding: .utf8) == "pod/raft-2\n")
    }

    @Test("The pod for commands has a context with all members, and certificates for both roles")
    func shell() throws {
        let objects = try Self.objects("shell.yaml")
        let text = try #require(objects[0]["data"]["context.json"].string)
        let directory = try TemporaryDirectory()
        try text.write(toFile: directory.file("context.json"), atomically: true, encoding: .utf8)
        let context = try ClusterContext.load(directory.path)
        let configuration = try configuration(of: 1, isFirstStart: true)
        #expect(context.cluster == configuration.node.cluster)
        #expect(context.endpoints == configuration.members?.members.map(\.address))
        let pod = objects[1]["spec"]
        let folder = "/etc/raft"
        for (credentials, role) in [(context.client, "client/app"), (context.admin, "admin/ops")] {
            let credentials = try #require(credentials)
            for (path, key) in [(credentials.certificate, "tls.crt"), (credentials.key, "tls.key")] {
                let mounted = folder + path.dropFirst(directory.path.count)
                let certificate = try certificate(at: mounted, key: key, in: pod)
                #expect(certificate["spec"]["uris"].strings == ["raft://prod/\(role)"])
            }
        }
    }
}
