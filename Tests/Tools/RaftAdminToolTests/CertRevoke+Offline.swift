import Testing

@testable import RaftAdminTool

extension CertRevoke {
    /// Runs the command without a cluster, where it must say that the list is only written.
    func writeOnly() async throws {
        do {
            try await run(contextPath: caKey + ".no-context")
            let revokesNothing = certificates.isEmpty && name.isEmpty && serial.isEmpty
            #expect(revokesNothing, "the command has succeeded, but no member has the list")
        } catch let failure as Failure where failure.code == .unavailable {
            #expect(failure.message.contains("no member has confirmed the list"))
        }
    }
}
