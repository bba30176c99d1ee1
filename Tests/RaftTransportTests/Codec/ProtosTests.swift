import Foundation
import Testing

@Suite("The generated protobuf code")
struct ProtosTests {
    @Test(
        "It matches the output of protoc-c for Protos/",
        .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/protoc-c"), "protoc-c is not installed"))
    func generated() throws {
        // This file is four levels below the package's root.
        let root = (0..<4).reduce(URL(filePath: #filePath)) { path, _ in path.deletingLastPathComponent() }
        let check = Process()
        check.executableURL = root.appending(path: ".ci/checks/protos")
        try check.run()
        check.waitUntilExit()
        #expect(check.terminationStatus == 0, "run .ci/checks/protos --write and commit what it changes")
    }
}
