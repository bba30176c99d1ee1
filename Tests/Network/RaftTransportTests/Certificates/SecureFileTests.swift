import Foundation
import Raft
import Testing

@testable import RaftTransport

@Suite("Certificate and key files")
struct SecureFileTests {
    let authority: TestAuthority
    init() throws { authority = try TestAuthority() }

    private func refusal(_ body: () throws -> Void) -> String {
        let error = #expect(throws: RaftError.self, performing: body)
        #expect(error?.code == .transport)
        return error?.message ?? ""
    }

    @Test("A file that is too large or cannot be opened is refused with its path and the reason")
    func unreadable() throws {
        let large = authority.path("large.pem")
        try Data(repeating: 10, count: SecureFile.maximumBytes + 1).write(to: URL(filePath: large))
        #expect(
            refusal { _ = try SecureFile.read(large, .authority) }
                == "CA file \(large) has 1048577 bytes; at most 1048576 are read")
        #expect(truncate(large, off_t(SecureFile.maximumListBytes + 1)) == 0)
        #expect(refusal { _ = try SecureFile.read(large, .list) }.hasSuffix("at most 67108864 are read"))
        let below = authority.caFile + "/x.pem"
        #expect(
            refusal { _ = try SecureFile.read(below, .certificate) }
                == "certificate file \(below) cannot be opened: Not a directory")
    }

    @Test(
        "Only the owner may read a key; root's key may be readable by its group, as in Kubernetes and systemd",
        arguments: [
            (0, 0o600, true), (0, 0o400, true), (0, 0o440, true), (0, 0o640, true), (0, 0o660, false),
            (0, 0o644, false),
            (0, 0o604, false), (0, 0o450, false), (1000, 0o600, true), (1000, 0o400, true), (1000, 0o440, false),
            (1000, 0o640, false), (1000, 0o601, false),
        ] as [(uid_t, mode_t, Bool)])
    func keyModes(_ owner: uid_t, _ mode: mode_t, _ isGood: Bool) {
        let problem = SecureFile.exposure(owner: owner, mode: S_IFREG | mode)
        #expect((problem == nil) == isGood, "\(problem ?? "")")
        #expect(isGood || problem?.hasPrefix("has mode \(String(mode, radix: 8)), so users other than") == true)
    }

    @Test("A file without a certificate or list is refused with its path, and fails the first rule of a check")
    func empty() throws {
        let path = authority.path("empty.pem")
        try Data().write(to: URL(filePath: path))
        #expect(refusal { _ = try CertificateInfo.inspect(path) }.contains("\(path) holds no certificate"))
        #expect(refusal { _ = try RevocationList.all(in: [10], path: path) }.contains("\(path) holds no list"))
        let check = CertificateCheck(ca: authority.caFile, cluster: "c", purpose: .client, roles: [.client])
        let findings = try check.findings(path)
        #expect(findings.count == 1 && findings.first?.problem?.contains("holds no certificate") == true)
    }

    @Test("A write to a full disk, or one that cannot be synced, is an error that names the file")
    func full() throws {
        #if os(Linux)
            let full = open("/dev/full", O_WRONLY | O_CLOEXEC)
            defer { close(full) }
            #expect(
                refusal { try SecureFile.write([1], to: full, "a.pem") }
                    == "cannot write a.pem: No space left on device")
        #endif
        let nothing = open("/dev/null", O_WRONLY | O_CLOEXEC)
        defer { close(nothing) }
        #expect(refusal { try SecureFile.write([1], to: nothing, "a.pem") } == "cannot sync a.pem: Invalid argument")
    }

    @Test("A replacement whose folder cannot be synced is an error")
    func unsyncedFolder() throws {
        // The file replaces the link by which its folder is reached.
        try #require(symlink(".", authority.path("link")) == 0)
        let path = authority.path("link/link")
        let text = refusal { try SecureFile.replace([(path, "x", 0o600)]) }
        #expect(text.hasPrefix("\(path) is replaced, but a power cut could undo that: cannot sync its folder: "))
    }

    @Test("No file is created in a missing folder, and no set of files is half replaced")
    func unwritable() throws {
        let nowhere = authority.path("no/x.pem")
        #expect(
            refusal { try SecureFile.create(nowhere, "x", mode: 0o600) }
                == "cannot create \(nowhere): No such file or directory")
        // There is a folder in place of the second file. The first one has already been written beside its final name.
        let folder = authority.path("folder")
        mkdir(folder, 0o700)
        defer { rmdir(folder) }
        let text = refusal { try SecureFile.replace([(folder, "x", 0o600), (authority.caFile, "y", 0o644)]) }
        #expect(text.hasPrefix("cannot replace \(folder): "))
        #expect(try String(contentsOfFile: authority.caFile, encoding: .utf8).hasPrefix("-----BEGIN CERTIFICATE"))
        let left = try FileManager.default.contentsOfDirectory(atPath: authority.directory)
        #expect(!left.contains { $0.contains(".new-") }, "\(left)")
    }
}
