internal import Raft
package import RaftStorage
internal import RaftTransport

/// What a process reads from its operating system. The simulator supplies its own.
package struct ProcessSystem: Sendable {
    package var fileSystem: any StorageFileSystem = POSIXFileSystem()
    /// Tells programs of one version apart. Empty if it is not known.
    package var build = Release.build ?? ""
    /// See ``Release/code``.
    package var code = Release.code
    /// The time since 1970.
    package var wallClock: @Sendable () -> Duration = WallClock.sinceEpoch
    package var randomNumber: @Sendable () -> UInt64 = { .random(in: .min ... .max) }
    /// See ``ProcessMemory``.
    package var residentBytes: @Sendable () -> Int? = { ProcessMemory.residentBytes }
    package var memoryLimit: @Sendable () -> Int? = { ProcessMemory.systemLimit }
    package var trimMemory: @Sendable () -> Void = { ProcessMemory.trim() }
    /// Tells the service manager that the start now waits for other members, so that the machine's boot does not.
    package var reportWaiting: @Sendable () -> Void = {}

    package init() {}
}

extension ProcessSystem: RandomNumberGenerator {
    package func next() -> UInt64 { randomNumber() }
}
