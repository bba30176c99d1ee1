import Testing

@testable import RaftCommand

@Suite("Keeping the program in memory")
struct ProgramCodeTests {
    @Test("Code, constants and data of program and libraries are locked, but neither the state nor the heap")
    func ranges() {
        let maps = """
            1000-2000 r--p 00000000 fe:00 11     /opt/my raft/raft (deleted)
            2000-5000 r-xp 00001000 fe:00 11     /opt/my raft/raft (deleted)
            5000-6000 rw-p 00004000 fe:00 11     /opt/my raft/raft (deleted)
            6000-7000 rw-p 00000000 00:00 0
            7000-8000 rw-p 00000000 00:00 0      [heap]
            8000-9000 rw-s 00000000 fe:00 12     /opt/my raft/state/index.mdb
            9000-a000 r--s 00000000 fe:00 13     /opt/my raft/state/1.records
            a000-b000 r-xp 00000000 fe:00 14     /lib/libc.so.6
            b000-c000 ---p 00001000 fe:00 14     /lib/libc.so.6
            c000-d000 r-xp 00000000 00:00 0      [vdso]
            """
        #expect(ProgramCode.ranges(in: maps) == [0x1000..<0x2000, 0x2000..<0x5000, 0x5000..<0x6000, 0xa000..<0xb000])
    }
}
