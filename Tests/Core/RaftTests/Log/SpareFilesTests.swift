import RaftPlatform
import Testing

@testable import Raft

@Suite("File descriptors held in reserve")
struct SpareFilesTests {
    /// Fails `failures` times, as if the process had reached its limit of open files, and then returns 7.
    private func opening(_ spares: SpareFiles, failures: Int) -> (descriptor: Int32, code: Int32, attempts: Int) {
        var attempts = 0
        let descriptor = spares.opening {
            attempts += 1
            errno = attempts > failures ? 0 : EMFILE
            return attempts > failures ? 7 : -1
        }
        return (descriptor, errno, attempts)
    }

    @Test("One spare is closed for each attempt that fails, and reopened when there is room")
    func given() {
        let spares = SpareFiles()
        spares.keep()
        #expect(opening(spares, failures: 3) == (7, 0, 4))
        #expect(opening(spares, failures: SpareFiles.count) == (-1, EMFILE, SpareFiles.count - 2))
        #expect(spares.areWhole())
        #expect(opening(spares, failures: SpareFiles.count) == (7, 0, SpareFiles.count + 1))
    }

    @Test("Other errors use up no spare, and a process without spares accepts every connection")
    func others() {
        let spares = SpareFiles()
        #expect(spares.areWhole())
        #expect(opening(spares, failures: 1) == (-1, EMFILE, 1))
        spares.keep()
        var attempts = 0
        let descriptor = spares.opening {
            attempts += 1
            errno = ENOENT
            return -1
        }
        #expect(descriptor == -1 && attempts == 1)
    }
}
