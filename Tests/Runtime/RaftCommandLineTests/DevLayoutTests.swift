import Foundation
import RaftCommandLine
import TestSupport
import Testing

@Suite("The directory of a dev command", .heavy)
struct DevLayoutTests {
    @Test("A service opens its own data, also with a new kind, but not that of another program")
    func owners() throws {
        let directory = try TemporaryDirectory()
        let layout = DevLayout(directory: directory.path, addresses: ["127.0.0.1:1"])
        try layout.reserve(forKinds: ["cart"])
        try FileManager.default.createDirectory(atPath: layout.data(1), withIntermediateDirectories: false)
        try layout.reserve(forKinds: ["cart", "stock"])
        let other = #expect(throws: Failure.self) { try layout.reserve(forKinds: ["account"]) }
        #expect(other?.message.contains("(cart, stock)") == true)

        try FileManager.default.removeItem(atPath: directory.file("actors"))
        let server = #expect(throws: Failure.self) { try layout.reserve(forKinds: ["cart"]) }
        #expect(server?.message.contains("`raft dev`") == true)
    }

    @Test("The key-value server opens its own data, but not that of a program")
    func server() throws {
        let directory = try TemporaryDirectory()
        let layout = DevLayout(directory: directory.path, addresses: ["127.0.0.1:1"])
        try layout.reserve(forKinds: ["cart"])
        try FileManager.default.createDirectory(atPath: layout.data(1), withIntermediateDirectories: false)
        let refusal = #expect(throws: Failure.self) { try layout.reserve(forKinds: []) }
        #expect(refusal?.message.contains("another program (cart)") == true)

        try FileManager.default.removeItem(atPath: directory.file("actors"))
        try layout.reserve(forKinds: [])
    }
}
