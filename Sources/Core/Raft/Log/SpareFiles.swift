internal import RaftPlatform

/// A reserve of open file descriptors for the process's own data.
///
/// Connections and files share one limit. Without this reserve, clients could use up the limit, and the node would stop
/// when its log needs its next file.
package final class SpareFiles: Sendable {
    /// The reserve of this process.
    package static let shared = SpareFiles()
    /// A new log file needs three descriptors for a moment, and one permanently.
    static let count = 16

    private struct State {
        var isKept = false
        var descriptors: [Int32] = []
    }
    private let state = Locked(State())

    init() {}

    deinit { for descriptor in state.withLock({ $0.descriptors }) { close(descriptor) } }

    /// Opens the spare descriptors. From now on, those that are used up are replaced.
    package func keep() {
        state.withLock { state in
            state.isKept = true
            Self.fill(&state)
        }
    }

    /// Whether the reserve is complete. If it is not, a caller that has just opened something for a client should close
    /// it again.
    package func areWhole() -> Bool {
        state.withLock { state in !state.isKept || Self.fill(&state) }
    }

    @discardableResult
    private static func fill(_ state: inout State) -> Bool {
        while state.descriptors.count < count {
            // Any file will do, and this one always exists.
            let descriptor = open("/", O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else { return false }
            state.descriptors.append(descriptor)
        }
        return true
    }

    /// Opens a file of the node's own data. If the process has reached its limit of open files, closes spare
    /// descriptors to make room.
    ///
    /// - Parameter attempt: Returns a descriptor, or -1 with `errno` set. May be called more than once.
    package func opening(_ attempt: () -> Int32) -> Int32 {
        while true {
            let descriptor = attempt()
            let code = errno
            guard descriptor < 0, code == EMFILE || code == ENFILE,
                let spare = state.withLock({ $0.descriptors.popLast() })
            else {
                errno = code
                return descriptor
            }
            close(spare)
        }
    }
}
