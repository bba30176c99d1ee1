import RaftTransport
import Testing

@testable import RaftProcess

@Suite("The memory for clients in a container")
struct ContainerMemoryTests {
    @Test("A process may have the memory of its machine, unless its control group has less")
    func systemLimit() {
        var files = ["/proc/meminfo": ["MemTotal:   8 kB"], "/proc/self/cgroup": ["0::/"]]
        for (text, expected) in [("max", 8192), ("9223372036854771712", 8192), ("100", 100)] {
            files["/sys/fs/cgroup/memory.max"] = [text]
            #expect(ProcessMemory.systemLimit { files[$0] ?? [] } == expected)
        }
    }

    @Test("The lowest limit of a control group and its ancestors counts, in both versions")
    func limit() {
        func limit(_ files: [String: [String]]) -> Int? { ContainerMemory.limit { files[$0] ?? [] } }
        #expect(limit([:]) == nil)
        #expect(limit(["/proc/self/cgroup": ["0::/"], "/sys/fs/cgroup/memory.max": ["max"]]) == nil)
        let nested = [
            "/proc/self/cgroup": ["0::/a/b"], "/sys/fs/cgroup/a/memory.max": ["100"],
            "/sys/fs/cgroup/a/b/memory.max": ["200"],
        ]
        #expect(limit(nested) == 100)
        let old = [
            "/proc/self/cgroup": ["3:cpu:/a", "4:memory:/a"], "/sys/fs/cgroup/memory/memory.limit_in_bytes": ["300"],
        ]
        #expect(limit(old) == 300)
    }

    @Test("Clients get a quarter of a small container, unless the operator has chosen")
    func fit() {
        var limits = TransportLimits()
        #expect(ContainerMemory.fit(limits, into: 256 << 20).maximumMemoryBytes == 64 << 20)
        #expect(ContainerMemory.fit(limits, into: .max).maximumMemoryBytes == 512 << 20)
        #expect(ContainerMemory.fit(limits, into: nil).maximumMemoryBytes == 512 << 20)
        limits.maximumMemoryBytes = 200 << 20
        #expect(ContainerMemory.fit(limits, into: 256 << 20).maximumMemoryBytes == 200 << 20)
    }
}
