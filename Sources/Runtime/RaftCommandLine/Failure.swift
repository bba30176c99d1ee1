package import Raft
internal import RaftPlatform
package import RaftRouting

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The error that ends a command: a message and an exit code.
package struct Failure: Error, Hashable {
    package enum Code: Int32, CaseIterable {
        case refused = 1
        case usage = 2
        case absent = 3
        case unavailable = 4
        case unknown = 5
        case notAuthorized = 6
        /// The command succeeded, but its result could not be written.
        case unwritten = 7
    }

    package let code: Code
    /// What happened, with which values, and what to do. Empty when the output has already said it.
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package init(_ error: RaftClientError) {
        switch error.code {
        case .refused, .compacted: self.init(.refused, error.message)
        case .outcomeUnknown: self.init(.unknown, error.message)
        case .notAuthorized: self.init(.notAuthorized, error.message)
        default: self.init(.unavailable, error.message)
        }
    }

    /// Creates a failure for a node that did not start or local work that failed: nothing changed in the cluster.
    package init(_ error: RaftError) { self.init(.refused, error.message) }

    /// The failure of a system call, by default of the last one.
    package static func system(_ action: String, _ path: String, _ code: Int32 = errno) -> Failure {
        Failure(.refused, "cannot \(action) \(path): \(reason(code))")
    }

    /// The system's description of an error, in lower case for use within a sentence: `no space left on device`.
    package static func reason(_ code: Int32) -> String {
        let text = String(cString: strerror(code))
        return text.prefix(1).lowercased() + text.dropFirst()
    }

    /// The system's short description of a file error that Foundation has thrown.
    package static func reason(_ error: any Error) -> String {
        let cause = (error as? CocoaError)?.underlying ?? error
        return (cause as? POSIXError).map { reason($0.code.rawValue) } ?? "\(cause)"
    }

    package static let exitCodeHelp = """
        Exit codes:
          0 success
          1 refused; nothing changed
          2 wrong usage
          3 not found, or a comparison failed
          4 no leader or no reachable node in time; nothing changed
          5 the outcome is unknown; a write may have been applied
          6 not authorised
          7 success, but the result could not be written
        """
}

extension RaftClientError {
    /// The error of a command that no node has answered.
    package init(ofAll errors: [RaftClientError]) {
        let isRefused = errors.allSatisfy { $0.code == .notAuthorized }
        self.init(isRefused ? .notAuthorized : .unavailable, errors.map(\.message).joined(separator: "; "))
    }
}
