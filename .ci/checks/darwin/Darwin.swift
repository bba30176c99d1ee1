// Stands in for what Apple adds in Swift to the C library. The types are those of stdlib/public/Platform in Swift's
// repository. Only declarations are read. Add a name when the check misses it and Apple has it.
@_exported import Darwin

public var errno: Int32 {
    get { fatalError() }
    set {}
}
public var stdin: UnsafeMutablePointer<FILE> { fatalError() }
public var stdout: UnsafeMutablePointer<FILE> { fatalError() }
public var stderr: UnsafeMutablePointer<FILE> { fatalError() }
public var environ: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?> { fatalError() }
public var SIG_DFL: sig_t? { fatalError() }
public var SIG_IGN: sig_t { fatalError() }
public var CLOCK_REALTIME: clockid_t { fatalError() }
public var CLOCK_MONOTONIC: clockid_t { fatalError() }
public var CLOCK_PROCESS_CPUTIME_ID: clockid_t { fatalError() }
public var CLOCK_THREAD_CPUTIME_ID: clockid_t { fatalError() }
public var MAP_FAILED: UnsafeMutableRawPointer! { fatalError() }
public var TIOCGWINSZ: UInt { fatalError() }
public enum POSIXErrorCode: Int32, Sendable { case EADDRINUSE = 48 }
public typealias Semaphore = UnsafeMutablePointer<sem_t>

public func open(_: UnsafePointer<CChar>, _: Int32) -> Int32 { fatalError() }
public func open(_: UnsafePointer<CChar>, _: Int32, _: mode_t) -> Int32 { fatalError() }
public func openat(_: Int32, _: UnsafePointer<CChar>, _: Int32) -> Int32 { fatalError() }
public func openat(_: Int32, _: UnsafePointer<CChar>, _: Int32, _: mode_t) -> Int32 { fatalError() }
public func fcntl(_: Int32, _: Int32) -> Int32 { fatalError() }
public func fcntl(_: Int32, _: Int32, _: Int32) -> Int32 { fatalError() }
public func fcntl(_: Int32, _: Int32, _: UnsafeMutableRawPointer) -> Int32 { fatalError() }
public func ioctl(_: Int32, _: UInt, _: UnsafeMutableRawPointer) -> Int32 { fatalError() }
@available(*, unavailable) public func fork() -> Int32 { fatalError() }

public var S_IFMT: mode_t { fatalError() }
public var S_IFIFO: mode_t { fatalError() }
public var S_IFCHR: mode_t { fatalError() }
public var S_IFDIR: mode_t { fatalError() }
public var S_IFBLK: mode_t { fatalError() }
public var S_IFREG: mode_t { fatalError() }
public var S_IFLNK: mode_t { fatalError() }
public var S_IFSOCK: mode_t { fatalError() }
public var S_IRWXU: mode_t { fatalError() }
public var S_IRUSR: mode_t { fatalError() }
public var S_IWUSR: mode_t { fatalError() }
public var S_IXUSR: mode_t { fatalError() }
public var S_IRWXG: mode_t { fatalError() }
public var S_IRGRP: mode_t { fatalError() }
public var S_IWGRP: mode_t { fatalError() }
public var S_IXGRP: mode_t { fatalError() }
public var S_IRWXO: mode_t { fatalError() }
public var S_IROTH: mode_t { fatalError() }
public var S_IWOTH: mode_t { fatalError() }
public var S_IXOTH: mode_t { fatalError() }
public var S_ISUID: mode_t { fatalError() }
public var S_ISGID: mode_t { fatalError() }
public var S_ISVTX: mode_t { fatalError() }

extension timespec { public init(_: Duration) { fatalError() } }
extension timeval { public init(_: Duration) { fatalError() } }
extension Duration {
    public init(_: timespec) { fatalError() }
    public init(_: timeval) { fatalError() }
}
