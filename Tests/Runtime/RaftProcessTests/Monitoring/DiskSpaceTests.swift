import RaftPlatform
import Testing

@testable import RaftProcess

@Suite("The space of a file system")
struct DiskSpaceTests {
    @Test("Space that only root may use counts neither as used nor as free, as in the output of df")
    func reserved() {
        var information = statvfs()
        (information.f_frsize, information.f_blocks, information.f_bfree, information.f_bavail) = (4096, 100, 80, 20)
        let space = DiskSpace(information)
        #expect(space == DiskSpace(byteCount: 40 * 4096, freeByteCount: 20 * 4096))
    }
}
