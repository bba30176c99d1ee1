// The only import of the C library. Other modules import this one as `internal`, so their users do not get it.

@_exported public import CPlatform

#if canImport(Darwin)
    @_exported public import Darwin
#else
    @_exported public import Glibc
#endif

extension stat {
    /// When the contents were last modified, and when they or the metadata last changed.
    package var times: (modified: timespec, changed: timespec) {
        #if canImport(Darwin)
            (st_mtimespec, st_ctimespec)
        #else
            (st_mtim, st_ctim)
        #endif
    }
}
