import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// A member that has stored a revocation, with its authority. The ledger has the exit code that each client must get.
enum RecordedRevocation {
    static func record(_ archive: RecordedData.Archive) async throws {
        let cluster = try await ServedCluster(1)
        // These are valid for a hundred years, because later releases must refuse one of them for the right reason.
        try await cluster.directory.shell(
            """
            set -e
            rm ca.pem ca-key.pem
            $RAFT cert ca --days 36500
            for file in revoked twin; do
                $RAFT cert issue --cluster test --role client --name old --days 36499 --cert $file.pem --key $file-key.pem
            done
            """)
        try await certify(cluster)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.require("cert", "revoke", "revoked.pem", "--context", "context.json")
        try await cluster.stop(1, SIGKILL)
        let files = "ca.pem ca-key.pem revoked*.pem twin*.pem data-1 data-1.revocations data-1.revoked"
        try await archive.pack(files, ["revoked": 6, "twin": 0], of: cluster.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        // Each copy is enough: the list, and from 0.6.0 on the remembered serial numbers, in the directory and beside it.
        let copies = ["data-1/revocations", "data-1.revocations", "data-1/revoked", "data-1.revoked"]
        for kept in copies {
            let cluster = try await ServedCluster(1)
            let ledger: [String: Int32] = try await archive.unpack(into: cluster.directory)
            if kept.hasSuffix("revoked"), !FileManager.default.fileExists(atPath: cluster.file(kept)) { continue }
            try await cluster.directory.shell("rm -f " + copies.filter { $0 != kept }.joined(separator: " "))
            try await certify(cluster)
            try await cluster.start(1, data: "data-1", "--members", cluster.members)
            #expect(try await cluster.require("get", "a") == "1")
            for (name, code) in ledger {
                try await cluster.directory.shell(
                    "cp \(name).pem client-app.pem && cp \(name)-key.pem client-app-key.pem")
                let ending = try await cluster.run("get", "a", "--timeout", "60s")
                #expect(ending.code == code, "\(name): \(ending.errors)")
            }
            try await cluster.stop(1)
        }
    }

    /// Replaces the cluster's certificates by ones of the recorded authority.
    private static func certify(_ cluster: ServedCluster) async throws {
        try await cluster.directory.shell(
            """
            set -e
            rm peer-1*.pem client-app*.pem admin-ops*.pem
            $RAFT cert issue --cluster test --role peer --name 1 --host 127.0.0.1
            $RAFT cert issue --cluster test --role client --name app
            $RAFT cert issue --cluster test --role admin --name ops
            """)
    }
}
