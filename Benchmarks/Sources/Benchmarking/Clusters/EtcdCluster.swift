internal import Foundation
internal import Glibc

/// Three members of etcd on this machine, with mutual TLS.
///
/// They use the certificates and the disk of a swift-raft cluster, and etcd's defaults: a heartbeat interval of 100 ms,
/// an election timeout of 1000 ms, and a sync for every entry.
package final class EtcdCluster {
    private let processes: [Process]
    package let generator: EtcdLoadGenerator
    private let directory: String

    /// The paths of PEM files.
    package struct Credentials: Sendable {
        package var certificate: String
        package var key: String
        package var authority: String
    }

    /// - Parameters:
    ///   - etcd: The path of the `etcd` program, version 3.5.18 or later.
    ///   - tool: The path of the `benchmark` program from etcd's source tree.
    ///   - directory: The directory for the data. It must not exist yet.
    package init(etcd: String, tool: String, directory: String, _ credentials: Credentials) throws {
        self.directory = directory
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let ports = try Loopback.freePorts(9)
        let addresses = ports.map { "https://127.0.0.1:\($0)" }
        generator = EtcdLoadGenerator(tool: tool, endpoints: Array(addresses[0..<3]), credentials: credentials)
        let members = (0..<3).map { "m\($0)=\(addresses[3 + $0])" }.joined(separator: ",")
        let (certificate, key, authority) = (credentials.certificate, credentials.key, credentials.authority)
        processes = try (0..<3).map { member in
            let process = Process()
            process.executableURL = URL(fileURLWithPath: etcd)
            process.arguments = [
                "--name", "m\(member)", "--data-dir", "\(directory)/m\(member)", "--listen-client-urls",
                addresses[member], "--advertise-client-urls", addresses[member],
                // Without this option, HTTP and gRPC share a port, at half the speed.
                "--listen-client-http-urls", addresses[6 + member], "--listen-peer-urls", addresses[3 + member],
                "--initial-advertise-peer-urls", addresses[3 + member], "--initial-cluster", members,
                "--client-cert-auth", "--trusted-ca-file", authority, "--cert-file", certificate, "--key-file", key,
                "--peer-client-cert-auth", "--peer-trusted-ca-file", authority, "--peer-cert-file", certificate,
                "--peer-key-file", key, "--quota-backend-bytes", "8589934592", "--log-level", "error",
            ]
            process.standardOutput = FileHandle.nullDevice
            process.standardError = FileHandle.nullDevice
            process.standardInput = FileHandle.nullDevice
            try process.run()
            return process
        }
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            do {
                _ = try generator.load(
                    ["put", "--key-size", "16", "--val-size", "16", "--total", "200"], connections: 1, clients: 1)
                return
            } catch {
                guard ContinuousClock.now < deadline, processes.allSatisfy(\.isRunning) else {
                    close()
                    throw BenchmarkError("etcd does not answer: \(error)")
                }
            }
            usleep(100_000)
        }
    }

    /// The resources that all members have used so far.
    package func usage() throws -> Program.Usage { try Program.usage(ofAll: processes.map(\.processIdentifier)) }

    /// Kills the members and removes their data.
    package func close() {
        for process in processes where process.isRunning { kill(process.processIdentifier, SIGKILL) }
        for process in processes { process.waitUntilExit() }
        try? FileManager.default.removeItem(atPath: directory)
    }
}
