import RaftProcess
import Testing

@Suite("The threads of a host follow its processors")
struct HostThreadsTests {
    @Test(
        "A small machine keeps the threads that protect groups from each other, and a large one has a limit",
        arguments: [
            (0, [0, 4, 2, 2]), (3, [0, 4, 2, 2]), (4, [1, 4, 2, 2]), (16, [4, 16, 8, 4]), (256, [8, 32, 16, 4]),
        ])
    func counts(processorCount: Int, expected: [Int]) {
        let threads = HostThreads(processorCount: processorCount)
        #expect(
            [threads.clientLoopCount, threads.applyingCount, threads.decodingCount, threads.buildingCount] == expected)
    }
}
