internal import Dispatch
internal import Raft
internal import RaftPlatform

/// A stream of the signals that a command handles, and of the end of its standard input.
package final class Signals: Sendable {
    package enum Signal: Hashable, Sendable, CustomStringConvertible {
        case interrupt, terminate, hangUp, childEnded, inputEnded

        fileprivate var number: Int32? {
            switch self {
            case .interrupt: SIGINT
            case .terminate: SIGTERM
            case .hangUp: SIGHUP
            case .childEnded: SIGCHLD
            case .inputEnded: nil
            }
        }
        package var description: String {
            switch self {
            case .interrupt: "SIGINT"
            case .terminate: "SIGTERM"
            case .hangUp: "SIGHUP"
            case .childEnded: "SIGCHLD"
            case .inputEnded: "standard input ended"
            }
        }
    }

    package let events: AsyncStream<Signal>
    private let sources: Locked<[any DispatchSourceSignal]>
    private let requests = Locked(StopRequests())

    /// Starts to catch `signals`, which then no longer end the process.
    ///
    /// - Parameter endOfInput: whether to report the end of standard input too. Its content is discarded.
    package init(_ signals: [Signal], endOfInput: Bool = false) {
        let (events, continuation) = AsyncStream.makeStream(of: Signal.self, bufferingPolicy: .bufferingNewest(64))
        self.events = events
        let requests = requests
        @Sendable func happened(_ signal: Signal) {
            requests.withLock { $0.note(signal, at: .now) }
            continuation.yield(signal)
        }
        // A log that nobody reads any more must not end a server. On Linux, NIO ignores this signal.
        raft_catch_signal(SIGPIPE)
        var created: [any DispatchSourceSignal] = []
        for signal in signals {
            guard let number = signal.number else { continue }
            raft_catch_signal(number)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { happened(signal) }
            source.resume()
            created.append(source)
        }
        sources = Locked(created)
        guard endOfInput else { return }
        DispatchQueue(label: "standard input").async {
            var byte: UInt8 = 0
            while true {
                let count = read(0, &byte, 1)
                if count > 0 || (count < 0 && errno == EINTR) { continue }
                return happened(.inputEnded)
            }
        }
    }

    /// Exits immediately if the process was asked to stop a second time.
    package func leaveIfRepeated() {
        guard let signal = requests.withLock({ $0.repeated }), let number = signal.number else { return }
        // The exit code that a shell reports for a process that died of the signal.
        Console.leave(128 + number)
    }
}

/// Detects that a process was asked to stop a second time. Pure: the caller passes the time.
struct StopRequests {
    private var last: [Signals.Signal: ContinuousClock.Instant] = [:]
    /// The signal that arrived a second time; nil if none has.
    private(set) var repeated: Signals.Signal?

    /// Signals within this time count as one request: `timeout` of coreutils signals its child, and then the child's
    /// whole process group.
    static let sameRequest = Duration.milliseconds(100)

    mutating func note(_ signal: Signals.Signal, at now: ContinuousClock.Instant) {
        guard signal == .interrupt || signal == .terminate else { return }
        if let last = last[signal], now - last >= Self.sameRequest { repeated = signal }
        last[signal] = now
    }
}
