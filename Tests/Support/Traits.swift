// The Testing module is not available with a static standard library, but no test is built with that.
#if canImport(Testing)
    internal import Foundation
    public import Testing

    /// For tests that compute for a long time without waiting: simulations, crash states, searches.
    ///
    /// All tests of a run start at once, on a pool with one thread per processor. There, a test that waits for an
    /// answer in real time would queue behind seconds of computation, which no real program does: on two processors an
    /// idle timeout expired, or a leader lost its followers. Heavy tests therefore have their own threads.
    public struct Heavy: SuiteTrait, TestTrait, TestScoping {
        public var isRecursive: Bool { true }

        public func provideScope(
            for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
        ) async throws {
            try await withTaskExecutorPreference(TestThreads.heavy) { try await function() }
        }
    }

    /// For tests with nodes, servers or clients that must answer each other in time. A few of them run at once, on
    /// their own threads. In the common pool each of their steps queued behind the steps of a thousand other tests: on
    /// two slow processors a leader lost its followers during a test, and fifty writes took a minute.
    ///
    /// Waiting for a place counts towards a test's time limit, which must therefore allow for all other tests.
    public struct Live: SuiteTrait, TestTrait, TestScoping {
        fileprivate static let few = Gate(places: 4)
        fileprivate static let two = Gate(places: 2)
        private let gate: Gate

        fileprivate init(_ gate: Gate) { self.gate = gate }

        public var isRecursive: Bool { true }

        public func provideScope(
            for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
        ) async throws {
            try await withTaskExecutorPreference(TestThreads.live) {
                await gate.enter()
                defer { gate.leave() }
                // The time limit may have passed during the wait.
                try Task.checkCancellation()
                try await function()
            }
        }
    }

    extension Trait where Self == Heavy {
        public static var heavy: Self { Self() }
    }

    extension Trait where Self == Live {
        /// Tests within this process.
        public static var live: Self { Self(Live.few) }
        /// Tests that start several processes.
        public static var processes: Self { Self(Live.two) }
    }

    private let isExhaustive = ["RAFT_TEST_TARGETS", "RAFT_COMPATIBILITY"].contains {
        ProcessInfo.processInfo.environment[$0] != nil
    }

    /// For the arguments of a test that takes long for each.
    public func firstUnlessExhaustive<Argument>(_ arguments: some Sequence<Argument>) -> [Argument] {
        Array(arguments.prefix(isExhaustive ? .max : 1))
    }

    extension Trait where Self == ConditionTrait {
        /// For tests of processes that take too long for every run of `swift test`.
        public static var long: Self {
            .enabled(
                if: !_isDebugAssertConfiguration() || ProcessInfo.processInfo.environment["RAFT_PROGRAMS"] != nil,
                "it takes long; `.ci/run processes` runs it")
        }

        /// For tests that take too long for every commit, mostly because they try thousands of cases.
        public static var exhaustive: Self {
            .enabled(if: isExhaustive, "`RAFT_TEST_TARGETS=all swift test` runs it")
        }

        /// For tests that need loopback addresses other than 127.0.0.1.
        public static var loopbackRange: Self {
            .enabled(if: LoopbackRange.isAvailable, "this system has only one loopback address")
        }

        /// Skips a test unless the program is on the `PATH`.
        public static func needs(program: String) -> Self {
            let folders = ProcessInfo.processInfo.environment["PATH"]?.split(separator: ":") ?? []
            return .enabled(
                if: folders.contains { FileManager.default.isExecutableFile(atPath: "\($0)/\(program)") },
                "\(program) is not installed")
        }

        /// Skips a test unless a script has set the variable.
        public static func needs(variable: String, from script: String) -> Self {
            .enabled(if: ProcessInfo.processInfo.environment[variable] != nil, "`\(script)` runs it, with \(variable)")
        }
    }
#endif
