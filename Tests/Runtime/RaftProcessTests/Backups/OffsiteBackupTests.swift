import Foundation
import Raft
import RaftProtocol
import RaftStorage
import TestSupport
import Testing

@testable import RaftProcess

/// `base64` stands in for encryption, and a second folder for the other site.
@Suite("Encrypting and uploading backups")
struct OffsiteBackupTests {
    private let directory: TemporaryDirectory
    private let near, far: String

    init() throws {
        directory = try TemporaryDirectory()
        (near, far) = (directory.file("it's $near; {name}"), directory.file("far"))
        for path in [near, far] { try POSIXFileSystem().makeDirectory(path) }
    }

    private func member(_ configure: (inout BackupSettings) -> Void = { _ in }) -> BackupMakerTests.Member {
        BackupMakerTests.Member(near) {
            ($0.encrypt, $0.upload, $0.fetch) = (
                ["base64"], ["cp", "{file}", far + "/{name}"], ["cat", far + "/{name}"]
            )
            configure(&$0)
        }
    }

    private func names(_ path: String) throws -> [String] { try POSIXFileSystem().list(path).sorted() }

    @Test("The other site gets every backup whole, and the folder keeps the newest ones")
    func uploads() throws {
        let member = member()
        for index in 7...9 as ClosedRange<UInt64> {
            member.time += 3600
            try member.backUp(index)
        }
        #expect(member.maker.status.problem == nil && member.maker.status.newest?.index == 9)
        let copies = try names(far)
        try #require(copies.count == 3)
        #expect(try names(near) == copies.suffix(2).map { $0 + ".sent" })
        let copy = try Data(contentsOf: URL(filePath: far + "/" + copies[2]))
        try Data(base64Encoded: copy, options: .ignoreUnknownCharacters)?.write(
            to: URL(filePath: directory.file("plain")))
        let saved = try SavedSnapshot(directory.file("plain"))
        try saved.verify()
        #expect(saved.manifest.last.index == 9 && saved.label?.time == member.time)

        try copy.dropLast().write(to: URL(filePath: near + "/" + copies[2] + ".sent"))
        let restarted = self.member()
        restarted.time = member.time
        restarted.check()
        #expect(restarted.maker.status.newest?.index == 8, "a truncated backup does not count")
    }

    @Test(
        "Without encryption there is no backup",
        arguments: [
            (["no-such-program"], "cannot start no-such-program"), (["cat"], "wrote plaintext"),
            (["gzip"], "only compressed"), (["wc", "-c"], "wrote only"), (["seq", "100"], "before it had read all"),
            (["sh", "-c", "base64; echo bad key >&2; exit 3"], "exit code 3: bad key"),
            (["sh", "-c", "base64; kill $$"], "signal 15"),
        ])
    func neverPlain(command: [String], problem: String) throws {
        let member = member { $0.encrypt = command }
        try member.backUp(7)
        #expect(member.maker.status.problem?.contains(problem) == true, "\(member.maker.status)")
        #expect(try names(near) + names(far) == [])
    }

    @Test("A copy that comes back shorter, longer or changed does not count", arguments: ["$d", "$p", "9s/./-/"])
    func compares(edit: String) throws {
        let member = member { $0.fetch = ["sed", edit, far + "/{name}"] }
        try member.backUp(7)
        member.check()
        #expect(member.maker.status.problem?.contains("the fetched copy") == true && member.maker.status.newest == nil)
    }

    @Test("While uploads fail, the older backups and the newest attempt stay")
    func outage() throws {
        let member = member()
        func backUp(_ index: UInt64) throws -> [Substring?] {
            member.time += 3600
            try member.backUp(index)
            member.check()
            return try names(near).map { $0.split(separator: ".").last }
        }
        #expect(try backUp(7) == ["sent"])
        try FileManager.default.removeItem(atPath: far)
        #expect(try backUp(8) == ["sent", "unsent"])
        #expect(try backUp(9) == ["sent", "unsent"])
        #expect(member.maker.status.newest?.index == 7 && member.maker.status.problem != nil)
        try POSIXFileSystem().makeDirectory(far)
        #expect(try backUp(10) == ["sent", "sent"])
        #expect(member.maker.status.newest?.index == 10 && member.maker.status.problem == nil)
    }

    @Test("Backups from before encryption or uploads were turned on do not delay the next one")
    func turnedOn() throws {
        try BackupMakerTests.Member(near).backUp(7)
        for member in [member { ($0.upload, $0.fetch) = (nil, nil) }, member()] {
            member.check()
            #expect(member.maker.status.newest == nil)
            try member.backUp(8)
            #expect(member.maker.status.count == 1)
        }
    }

    @Test("A command is killed when it hangs, and when the node stops")
    func hangs() throws {
        let error = #expect(throws: RaftError.self) { try PipedProgram(["sleep", "3600"], patience: .zero).run() }
        #expect(error?.message.contains("sleep made no progress") == true)
        let stop = RaftError(.stopped, "the node is stopping")
        #expect(throws: stop) { try PipedProgram(["sleep", "3600"]).run(tick: { throw stop }) }
    }

    @Test("A command inherits no open file of the node")
    func files() throws {
        let file = open(far, O_RDONLY)
        defer { close(file) }
        try #require(file > 2)
        try PipedProgram(["test", "-e", "/dev/fd/1"]).run()
        try PipedProgram(["test", "!", "-e", "/dev/fd/\(file)"]).run()
    }

    @Test("An embedded node refuses to upload plaintext")
    func settings() {
        var settings = BackupSettings(directory: near)
        (settings.upload, settings.fetch) = (["cp", "{file}", "{name}"], ["cat", "{name}"])
        let error = #expect(throws: RaftError.self) { try settings.validate() }
        #expect(error?.code == .invalidConfiguration)
    }
}
