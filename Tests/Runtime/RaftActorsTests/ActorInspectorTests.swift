import Testing

@testable import RaftActors

@Suite("Inspecting actors")
struct ActorInspectorTests {
    @Test("An export that a trap cuts short fails differently from one that only lacks some states")
    func incompleteExport() {
        let error = RaftClientError(.refused, "it has trapped", reason: .held).endingExport
        #expect(error.code == .unavailable && error.message.contains("run it again"))
        #expect(RaftClientError(.notAuthorized, "").endingExport.code == .notAuthorized)
    }
}
