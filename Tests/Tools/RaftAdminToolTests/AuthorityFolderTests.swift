import Foundation
import RaftTransport
import TestSupport
import Testing

@testable import RaftAdminTool

@Suite("The folder of an authority")
struct AuthorityFolderTests {
    private let directory: TemporaryDirectory

    init() throws {
        directory = try TemporaryDirectory(isInMemory: true)
        for name in ["prod", "laptop"] {
            try FileManager.default.createDirectory(atPath: directory.file(name), withIntermediateDirectories: true)
        }
        try AuthorityFolder.create(name: "prod", days: 9, certificate: file("prod/ca"), key: file("prod/ca-key"))
    }

    private func file(_ stem: String) -> String { directory.file(stem + ".pem") }
    private func pair(_ stem: String) -> [String] { ["--cert", file(stem), "--key", file(stem + "-key")] }
    private func authority(_ stem: String) -> [String] { ["--ca", file(stem), "--ca-key", file(stem + "-key")] }
    private func serial(_ stem: String) throws -> String { try CertificateInfo.inspect(file(stem)).serial }

    @discardableResult
    private func issue(_ name: String, to stem: String, by signer: String = "prod/ca") throws -> String {
        try CertIssue.parse(["--cluster", "c", "--role", "client", "--name", name] + pair(stem) + authority(signer))
            .run()
        return try serial(stem)
    }

    private func rotate(_ stem: String, by signer: String = "prod/ca") throws {
        try CertRotate.parse(pair(stem) + authority(signer)).run()
    }

    private func revoke(_ arguments: String...) async throws -> Set<String> {
        try await CertRevoke.parse(arguments + authority("prod/ca") + ["--crl", file("prod/crl")]).writeOnly()
        return Set(try RevocationSummary.inspect(file("prod/crl")).flatMap(\.serials))
    }

    /// Makes the intermediate `team`, below a second root that the folder trusts.
    private func makeIntermediate() throws {
        let options =
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -addext keyUsage=keyCertSign,cRLSign"
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/bin/sh")
        process.currentDirectoryURL = URL(fileURLWithPath: directory.path)
        process.arguments = [
            "-ec",
            """
            openssl \(options) -subj /CN=root -out root.pem -keyout root-key.pem 2>/dev/null
            openssl \(options) -subj /CN=team -CA root.pem -CAkey root-key.pem -out team.pem -keyout team-key.pem 2>/dev/null
            cat root.pem >>prod/ca.pem
            """,
        ]
        try process.run()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0)
    }

    @Test("A name revokes what was issued or renewed into other folders, and nothing of other holders")
    func everywhere() async throws {
        let first = try issue("ann", to: "laptop/ann")
        try rotate("laptop/ann")
        let deleted = try issue("ann", to: "prod/ann")
        try FileManager.default.removeItem(atPath: file("prod/ann"))
        try issue("bob", to: "laptop/bob")
        #expect(throws: Failure.self) { try issue("ann", to: "laptop/bob") }
        #expect(try await revoke("--name", "client/ann", "--earlier") == [first])
        #expect(try await revoke("--name", "client/ann") == [first, deleted, serial("laptop/ann")])
    }

    @Test("A name does not revoke a namesake in another cluster")
    func namesake() async throws {
        try issue("ann", to: "laptop/ann")
        try CertIssue.parse(
            ["--cluster", "other", "--role", "client", "--name", "ann"] + pair("laptop/other") + authority("prod/ca")
        ).run()
        let failure = await #expect(throws: Failure.self) { try await revoke("--name", "client/ann") }
        #expect(failure?.message.contains("give the whole URI") == true)
        let second = try issue("ann", to: "prod/ann")
        #expect(try await revoke("--name", "client/ann") == [second, serial("laptop/ann")])
    }

    @Test("A link to the key shares the key's record")
    func linkedKey() async throws {
        for stem in ["ca", "ca-key"] {
            try FileManager.default.createSymbolicLink(
                atPath: file("laptop/\(stem)"), withDestinationPath: file("prod/\(stem)"))
        }
        let linked = try issue("ann", to: "laptop/ann", by: "laptop/ca")
        #expect(try await revoke("--name", "client/ann") == [linked])
    }

    @Test("What an intermediate issues or renews has its chain, and stays known after a rotation by another authority")
    func intermediate() async throws {
        try makeIntermediate()
        let files = TLSFiles(certificate: file("prod/fay"), key: file("prod/fay-key"), ca: file("prod/ca"))
        try issue("fay", to: "prod/fay", by: "team")
        _ = try TLSContext(files)
        try rotate("prod/fay", by: "team")
        _ = try TLSContext(files)
        let earlier = try serial("prod/fay")
        try rotate("prod/fay")
        let failure = await #expect(throws: Failure.self) { try await revoke("--name", "client/fay") }
        #expect(failure?.message.contains("\(earlier).pem stays valid, because CN=team") == true)
    }

    @Test("A copy never holds the key that stood in the certificate's file")
    func noKey() throws {
        let old = try issue("ann", to: "prod/ann")
        let certificate = try PlainFile.text(file("prod/ann"))
        try PlainFile.replace(file("prod/ann"), with: certificate + PlainFile.text(file("prod/ann-key")), mode: 0o600)
        try rotate("prod/ann")
        #expect(try PlainFile.text(file("prod/replaced/\(old)")) == certificate)
    }

    @Test(
        "A record that began after its authority is known to be incomplete, and one that cannot be written stops nothing"
    )
    func incomplete() async throws {
        let folder = try AuthorityFolder(certificate: file("prod/ca"), key: file("prod/ca-key"))
        #expect(folder.isRecordComplete)
        try FileManager.default.removeItem(atPath: directory.file("prod/.issued"))
        let recorded = try issue("ann", to: "laptop/ann")
        #expect(!folder.isRecordComplete)
        #expect(try await revoke("--name", "client/ann") == [recorded])

        try FileManager.default.removeItem(atPath: directory.file("prod/.issued"))
        try PlainFile.replace(directory.file("prod/.issued"), with: "a file in the way", mode: 0o600)
        try issue("bob", to: "laptop/bob")
    }
}
