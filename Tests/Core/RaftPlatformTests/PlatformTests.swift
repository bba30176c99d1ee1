import RaftPlatform
import TestSupport
import Testing

@Suite("The platform layer")
struct PlatformTests {
    private func withFile(_ body: (Int32) throws -> Void) throws {
        let directory = try TemporaryDirectory()
        let file = open(directory.file("file"), O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        defer { withExtendedLifetime(directory) { _ = close(file) } }
        try #require(write(file, "a", 1) == 1)
        try body(file)
    }

    private func firstByte(of file: Int32) -> UInt8? {
        var byte: UInt8 = 0
        return pread(file, &byte, 1, 0) == 1 ? byte : nil
    }

    @Test("A file can be synced, and a pipe is told apart from a failure")
    func syncs() throws {
        try withFile { #expect(raft_sync($0) == 0 && raft_sync_data($0) == 0) }
        var ends: [Int32] = [-1, -1]
        try #require(raft_pipe(&ends) == 0)
        defer { for end in ends { close(end) } }
        let codes = [ends[1], -1].map { raft_sync_data($0) == 0 ? 0 : errno }
        #expect(codes == [EINVAL, EBADF])
        #expect(ends.map { fcntl($0, F_GETFD) } == [FD_CLOEXEC, FD_CLOEXEC])
    }

    @Test("A change in a mapping is in the file after a sync and an eviction")
    func mapping() throws {
        try withFile { file in
            let start = mmap(nil, 1, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0)
            try #require(start != MAP_FAILED)
            start?.storeBytes(of: 7, as: UInt8.self)
            #expect(raft_sync_mapped(file, start, 1) == 0)
            munmap(start, 1)
            raft_evict(file, 0)
            #expect(firstByte(of: file) == 7)
        }
    }

    @Test("Reserving space extends a file, but never shortens or changes it")
    func allocation() throws {
        try withFile { file in
            #expect(raft_allocate(file, 1 << 20) == 0 && raft_allocate(file, 10) == 0)
            #expect(lseek(file, 0, SEEK_END) == 1 << 20 && firstByte(of: file) == 97)
        }
        #expect(raft_allocate(-1, 10) == EBADF)
    }

    @Test("Reserving space needs a readable file everywhere, as it does on a file system without fallocate")
    func allocationWithoutReading() throws {
        let directory = try TemporaryDirectory()
        let file = open(directory.file("file"), O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        defer { withExtendedLifetime(directory) { _ = close(file) } }
        #expect(file >= 0 && raft_allocate(file, 10) == EBADF)
    }

    @Test("A missing ability is reported as unknown, not as success")
    func fallbacks() {
        #expect(raft_has(RAFT_WRITE_BACK) == (String(cString: raft_platform()) == "linux"))
        #expect(raft_write_back(-1, 0, 1) == (raft_has(RAFT_WRITE_BACK) ? -1 : 1))
        var text = [CChar](repeating: 0, count: 64)
        if !raft_has(RAFT_MOUNT_ID) { #expect(raft_mounted_file_system("/", &text, 64) == -1) }
    }

    @Test("A socket does not block, is not inherited, and takes the options of connections")
    func sockets() {
        let file = raft_socket(AF_INET)
        defer { close(file) }
        #expect(fcntl(file, F_GETFD) == FD_CLOEXEC && fcntl(file, F_GETFL) & O_NONBLOCK != 0)
        for option in [RAFT_TCP_NOTSENT_LOWAT, RAFT_TCP_KEEPIDLE, RAFT_TCP_KEEPINTVL, RAFT_TCP_KEEPCNT] {
            #expect(setsockopt(file, Int32(IPPROTO_TCP), option, [Int32(5)], 4) == 0)
        }
        #expect((raft_socket_idle(file) >= 0) == raft_has(RAFT_SOCKET_PROGRESS))
    }

    @Test("A thread starts with any size of stack, and knows its id", arguments: [0, 64 << 10, 200_001])
    func threads(stackBytes: Int) {
        var (thread, seen): (UInt, UInt) = (0, 0)
        let code = withUnsafeMutablePointer(to: &seen) { seen in
            let code = raft_thread_start(stackBytes, &thread, seen) { seen in
                seen?.storeBytes(of: raft_thread_id(), as: UInt.self)
                return nil
            }
            return code == 0 ? raft_thread_join(thread) : code
        }
        #expect(code == 0 && seen == thread && seen != raft_thread_id())
    }

    @Test("The clocks count nanoseconds")
    func clocks() async throws {
        let (start, awake) = (raft_clock(), raft_awake_clock())
        try await Task.sleep(for: .milliseconds(5))
        #expect(raft_clock() - start > 4_000_000 && raft_awake_clock() - awake > 4_000_000)
    }

    @Test("The program finds its file, its build and its libraries")
    func program() throws {
        for name in [CommandLine.arguments[0], "sh"] {
            let path = try #require(raft_program_path(name))
            #expect(String(cString: path).hasPrefix("/") && access(path, X_OK) == 0)
            free(path)
        }
        var build = [UInt8](repeating: 0, count: 8)
        #expect(raft_build_id(CommandLine.arguments[0], &build, 8))
        #expect(build.contains { $0 != 0 })
        let code = raft_code_id()
        #expect((code != 0) == (String(cString: raft_platform()) == "linux"))
        #expect(raft_open_library("z", 1) != nil && raft_open_library("z", 99) == nil)
        #expect(raft_code_id() == code, "a library without Swift code does not count")
    }

    @Test("A stopped child is recognized, also twice")
    func stoppedChild() async throws {
        let words: [UnsafeMutablePointer<CChar>?] = [strdup("sleep"), strdup("3600"), nil]
        defer { for word in words { free(word) } }
        var child: Int32 = 0
        try #require(raft_spawn(words, nil, [2, 2, 2], &child) == 0)
        defer {
            kill(child, SIGKILL)
            waitpid(child, nil, 0)
        }
        #expect(!raft_is_stopped(child))
        kill(child, SIGSTOP)
        try await eventually("the child stops") { raft_is_stopped(child) }
        #expect(raft_is_stopped(child))
    }
}
