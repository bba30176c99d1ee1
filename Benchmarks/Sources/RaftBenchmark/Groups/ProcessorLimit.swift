internal import Foundation
internal import RaftActors

/// Limits processes as a container does, without privileges: one that has used up its time is stopped until it has earned more.
final class ProcessorLimit: Sendable {
    private let isEnded = Locked(false)
    private let finished = DispatchSemaphore(value: 0)

    /// - Parameter share: the part of one core that each process gets.
    init(_ processes: [Int32], share: Double) {
        Thread.detachNewThread { [self] in
            var (before, accounts) = (ContinuousClock.now, processes.map { _ in (credit: 0.0, used: 0.0) })
            while !isEnded.withLock({ $0 }) {
                Thread.sleep(forTimeInterval: 0.01)
                let now = ContinuousClock.now
                for (place, process) in processes.enumerated() {
                    let used = Self.processorTime(of: process)
                    let earned = min(accounts[place].credit + (now - before) / .seconds(1) * share, 0.008)
                    accounts[place] = (earned - (used - accounts[place].used), used)
                    kill(process, accounts[place].credit > 0 ? SIGCONT : SIGSTOP)
                }
                before = now
            }
            for process in processes { kill(process, SIGCONT) }
            finished.signal()
        }
    }

    func end() {
        isEnded.withLock { $0 = true }
        finished.wait()
    }

    /// /proc counts in hundredths of a second, which is too coarse.
    private static func processorTime(of process: Int32) -> Double {
        var (clock, time) = (clockid_t(), timespec())
        guard clock_getcpuclockid(process, &clock) == 0, clock_gettime(clock, &time) == 0 else { return 0 }
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
}
