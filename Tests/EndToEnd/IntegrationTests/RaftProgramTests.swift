import Foundation
import TestSupport
import Testing

@Suite("How tests start programs", .processes, .timeLimit(.minutes(20)))
struct RaftProgramTests {
    @Test("The end of a program is noticed while another one runs that was started at the same time")
    func startedTogether() async throws {
        let directory = try TemporaryDirectory()
        let path = directory.path
        for _ in 0..<200 {
            async let long = RaftProgram.start(["1000"], program: "/bin/sleep", in: path)
            async let short = RaftProgram.start(["0"], program: "/bin/sleep", in: path)
            let (running, ending) = try await (long, short)
            try await eventually("the short program has ended") { !ending.isRunning }
            running.signal(SIGKILL)
            _ = try await running.ending()
        }
    }
}
