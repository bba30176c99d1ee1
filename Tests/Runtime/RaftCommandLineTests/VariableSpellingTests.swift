import RaftStorage
import Testing

@testable import RaftCommandLine

@Suite("A variable that resembles a setting")
struct VariableSpellingTests {
    private static let required = [
        "RAFT_ID": "1", "RAFT_CLUSTER": "prod", "RAFT_LISTEN": "a:1", "RAFT_DATA": "data", "RAFT_CERT": "a.pem",
        "RAFT_KEY": "a.key", "RAFT_CA": "ca.pem", "RAFT_MEMBERS": "1=a:1", "RAFT_BOOTSTRAP": "1",
    ]

    private func check(_ added: [String: String], _ kind: NodeStart.Starter) throws {
        let variables = Self.required.merging(added) { $1 }
        _ = try ServePlan(kind, SettingValues(names: Array(variables.keys)) { variables[$0] })
    }

    @Test(
        "It stops the server, a node and a host, and the error names the setting",
        arguments: [
            ("RAFT_BACKUP_ENCRPYT", "RAFT_BACKUP_ENCRYPT"), ("RAFT_BACKUP_ENCRYPTION", "RAFT_BACKUP_ENCRYPT"),
            ("RAFT_ENCRYPT_BACKUP", "RAFT_BACKUP_ENCRYPT"), ("RAFT_BACKUPENCRYPT", "RAFT_BACKUP_ENCRYPT"),
            ("RFAT_BACKUP_ENCRYPT", "RAFT_BACKUP_ENCRYPT"), ("raft_backup-encrypt", "RAFT_BACKUP_ENCRYPT"),
            ("\u{FEFF}RAFT_CRL", "RAFT_CRL"), ("RAFT_CLR", "RAFT_CRL"), ("RAFT_CRL_FILE", "RAFT_CRL"),
            ("RAFT_IDENTITY", "RAFT_IDENTITIES"), ("RAFT_MEMBER", "RAFT_MEMBERS"), ("RAFT_BACKUP_DIR", "RAFT_BACKUP"),
            ("RAFT_MAXIMUM_MEMORY", "RAFT_MAX_MEMORY"),
        ])
    func refused(name: String, meant: String) {
        for kind in [NodeStart.Starter.server, .program, .host] {
            let failure = #expect(throws: Failure.self) { try check([name: "x"], kind) }
            #expect(failure?.code == .usage && failure?.message.contains("did you mean \(meant)?") == true)
        }
    }

    @Test(
        "The variables of platforms and programs stop nothing",
        arguments: [
            "RAFT_PORT", "RAFT_SERVICE_HOST", "RAFT_SERVICE_PORT_CLIENT", "RAFT_PORT_7001_TCP_ADDR", "RAFT_NAME",
            "RAFT_METRICS_PORT", "RAFT_BACKUP_SERVICE_HOST", "RAFT_CONTEXT", "RAFT_IP", "RAFT_UID", "RAFT_URL",
            "RAFT_PEER_URL", "RAFT_PEER_ID", "RAFT_READ_TIMEOUT", "RAFT_GRACE", "RAFT_HOME", "RAFT_VERSION", "RAFT",
            "RAFT_DATABASE", "RAFT_LOG_FILE", "KRAFT_ZONE", "RIFT_ZONE", "RUST_LOG_LEVEL", "_", "",
        ])
    func accepted(name: String) throws {
        for kind in [NodeStart.Starter.server, .program, .host] { try check([name: "x"], kind) }
    }

    @Test("A script may set a variable of ours from its own")
    func derived() throws { try check(["RAFT_BACKUP_DIR": "/b", "RAFT_BACKUP": "/b"], .server) }
}
