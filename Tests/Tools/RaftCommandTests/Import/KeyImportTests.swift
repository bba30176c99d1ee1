import ArgumentParser
import RaftTransport
import Testing

@testable import RaftCommand

@Suite("The options of raft kv import")
struct KeyImportTests {
    private static func problem(_ arguments: String...) -> String? {
        do {
            _ = try KeyImport.parse(arguments)
            return nil
        } catch {
            return KeyImport.message(for: error)
        }
    }

    @Test("It imports either lines or an etcd")
    func sources() {
        #expect(Self.problem("-") == nil)
        #expect(Self.problem("--etcd", "https://a.example:2379, b.example:2379", "--replace") == nil)
        #expect(Self.problem()?.contains("--etcd") == true)
        #expect(Self.problem("-", "--etcd", "https://a.example:2379")?.contains("exclude each other") == true)
        #expect(Self.problem("-", "--replace")?.contains("--replace needs --etcd") == true)
        #expect(Self.problem("-", "--etcd-ca", "ca.pem")?.contains("--etcd-ca needs --etcd") == true)
    }

    @Test("Incomplete options are refused before anything is read")
    func incomplete() {
        let etcd = "https://a.example:2379"
        #expect(Self.problem("--etcd", "a.example")?.contains("write https://a.example:2379") == true)
        #expect(Self.problem("--etcd", etcd, "--etcd-cert", "a.pem")?.contains("--etcd-key") == true)
        #expect(Self.problem("--etcd", etcd, "--etcd-password-file", "p")?.contains("--etcd-user") == true)
        #expect(Self.problem("--etcd", etcd, "--max-value-bytes", "0")?.contains("--max-value-bytes 0") == true)
    }

    @Test("The exit code tells whether etcd refuses the user, or does not answer")
    func exitCodes() {
        var state = EtcdImport.State()
        func code(_ code: RPCStatus.Code, isConnected: Bool) -> Failure.Code? {
            state.failure(RPCStatus(code, "no"), whileConnected: isConnected)?.code
        }
        #expect(code(.unauthenticated, isConnected: false) == .notAuthorized)
        #expect(code(.permissionDenied, isConnected: true) == .notAuthorized)
        #expect(code(.unavailable, isConnected: false) == .unavailable)
        state.hasConnected = true
        #expect(code(.unavailable, isConnected: false) == nil, "another attempt can help")
        #expect(code(.unauthenticated, isConnected: true) == nil, "the token has expired")
        state.isStopping = true
        #expect(code(.unavailable, isConnected: false) == .unavailable)
    }
}
