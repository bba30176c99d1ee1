import Foundation
import RaftStorage
import TestSupport
import Testing

@Suite("The file of revocations")
struct RevocationFileTests {
    @Test("The lists outlive their directory, and are written again into the one that replaces it")
    func outlives() throws {
        let (folder, files, lists) = (try TemporaryDirectory(), FileManager.default, Array("lists\n".utf8))
        let (data, file) = (folder.file("data"), RevocationFile(in: folder.file("data/")))
        try files.createDirectory(atPath: data, withIntermediateDirectories: false)
        #expect(file.read().isEmpty)
        try file.write(lists)
        #expect(file.read() == lists && file.holds(lists))
        try files.removeItem(atPath: data)
        #expect(!file.holds(lists) && file.read().suffix(lists.count) == lists[...])
    }

    @Test("The copy is left out if it cannot be written")
    func withoutCopy() throws {
        let folder = try TemporaryDirectory()
        for name in ["data", "data.revocations/x"] {
            try FileManager.default.createDirectory(atPath: folder.file(name), withIntermediateDirectories: true)
        }
        let file = RevocationFile(in: folder.file("data"))
        try file.write([1])
        #expect(file.read() == [1] && !file.holds([1]))
    }
}
