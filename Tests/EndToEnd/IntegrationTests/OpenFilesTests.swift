import Foundation
import RaftPlatform
import TestSupport
import Testing

@Suite("A node with a low limit on open files", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct OpenFilesTests {
    /// Connections that send nothing. They are closed together with this object.
    private final class Connections {
        private var sockets: [Int32] = []
        deinit { for socket in sockets { close(socket) } }

        func open(_ count: Int, to port: UInt16) {
            for _ in 0..<count {
                let descriptor = socket(AF_INET, RAFT_SOCK_STREAM, 0)
                guard descriptor >= 0 else { continue }
                var address = sockaddr_in()
                address.sin_family = sa_family_t(AF_INET)
                address.sin_port = port.bigEndian
                address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
                _ = withUnsafePointer(to: &address) { address in
                    address.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                        connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
                    }
                }
                sockets.append(descriptor)
            }
        }
    }

    @Test("Too many connections do not prevent the node from creating new log files")
    func connections() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.start(1, data: "data", "--bootstrap", "--members", cluster.members, openFiles: 100)
        #expect(cluster.log(of: 1).contains("accepting at most 18 connections"))
        let port = try #require(cluster.addresses[1]?.split(separator: ":").last.flatMap { UInt16($0) })
        let connections = Connections()
        let value = String(repeating: "x", count: 1_500_000)
        for round in 0..<6 {
            connections.open(50, to: port)
            try await eventually("put \(round) is acknowledged") {
                try await cluster.run("put", "a", "-", "--timeout", "5s", input: value).code == 0
            }
        }
        #expect(FileManager.default.fileExists(atPath: cluster.file("data/log/0000000000000004.segment")))
        #expect(cluster.programs[1]?.isRunning == true)
    }
}
