internal import RaftPlatform

/// Learns the ``FirstRequest`` of types.
///
/// A correct type may trap on an error, as in `try!`, so initializers run only in a copy of the process. A fork takes long
/// beside a large heap, and which type is asked next depends on the answers so far. So at the first question without an answer,
/// one copy does all the work that asks the questions, and reports each outcome. This process then finds them ready.
///
/// The copy survives a trap, and begins the work again with what it has learned. If it ends early, the next one continues.
///
/// On Linux, a restart forks nothing if the program and its shared Swift libraries have the same build ids as before.
///
/// A type stays unchecked if its initializer throws before its first request, its keys are not an enum, or it is stored
/// as a private type other than that of a property. In the following cases, the start also warns, and keeps what
/// earlier releases have recorded:
/// - The initializer traps before that request.
/// - It waits for another thread, which costs about 9 s, or `fork` fails. The next start tries again.
final class DecoderProbe {
    /// Why nothing is known about a type.
    struct Failure: Equatable, Sendable {
        let text: String
        /// True if the type is the cause, so that another start of this build would fail too.
        let isLasting: Bool
    }

    private enum Outcome {
        /// The ``FirstRequest/words``.
        case answered([String])
        case trapped
        /// The reason may lie in this process or machine.
        case missed(String)
    }

    /// The outcomes that hold as long as this process runs, by question.
    private static let finished = Locked<[String: Outcome]>([:])
    private static let maximumReportBytes = 1 << 20
    /// No text in UTF-8 has these bytes.
    private static let endOfWord: UInt8 = 0xFF
    private static let endOfReport: UInt8 = 0xFE

    private let work: (DecoderProbe) -> Void
    private var outcomes = DecoderProbe.finished.withLock { $0 }
    private var failures: [Failure] = []
    /// Why no further copy is tried.
    private var obstacle = ReleaseOutline.mayFork ? nil : "changesProcess is false"

    // These change only in a copy.
    private var isCopy = false
    private var runningQuestion: String?
    /// Whether an initializer has trapped on the error that it got, and so may not have released a lock.
    private var mayHoldLock = false

    private init(work: @escaping (DecoderProbe) -> Void) { self.work = work }

    /// Blocks.
    ///
    /// - Parameter work: also runs in copies. It must have no effects, and ask the same questions after the same answers.
    static func examine<Result>(_ work: @escaping (DecoderProbe) -> Result) -> Result {
        work(DecoderProbe { _ = work($0) })
    }

    /// - Parameter caseKey: the key of a case of an enum, to learn the request for the values of that case.
    func firstRequest(of type: Any.Type, inCase caseKey: String? = nil) -> FirstRequest {
        guard let type = type as? any Decodable.Type else { return .unknown }
        switch outcome(of: type, inCase: caseKey) {
        case .answered(let words):
            return FirstRequest(words: words, likelyTypes: TypeField.all(of: type).map(\.type))
        case .trapped:
            failures.append(Failure(text: "init(from:) of \(type) traps before it asks for a value", isLasting: true))
        case .missed(let reason):
            failures.append(Failure(text: reason, isLasting: false))
        }
        return .unknown
    }

    /// Runs other code of a type in a copy, and returns its words; nil if it traps or hangs.
    func answer(_ topic: String, of type: Any.Type, _ work: () -> [String]) -> [String]? {
        let question = "\(topic) of \(Self.question(type, inCase: nil))"
        if outcomes[question] == nil, isCopy {
            report(["begun", question])
            runningQuestion = question
            let words = work()
            runningQuestion = nil
            outcomes[question] = .answered(words)
            report(["answered", question] + words)
        } else if outcomes[question] == nil {
            let outcome = obstacle.map { .missed($0) } ?? runCopies(until: question, of: type)
            outcomes[question] = outcome
        }
        guard case .answered(let words) = outcomes[question] else { return nil }
        return words
    }

    /// Whether the type might have told its request in another copy.
    func hasMissed(_ type: Any.Type) -> Bool {
        if case .missed = outcomes[Self.question(type, inCase: nil)] { true } else { false }
    }

    /// The failures of the questions since the last call.
    func takeFailures() -> [Failure] { exchange(&failures, with: []) }

    /// The address of a type may be valid only in the copy, so this is a name.
    private static func question(_ type: Any.Type, inCase caseKey: String?) -> String {
        String(reflecting: type) + (caseKey.map { " in the case \($0)" } ?? "")
    }

    private func outcome(of type: any Decodable.Type, inCase caseKey: String?) -> Outcome {
        let question = Self.question(type, inCase: caseKey)
        if let known = outcomes[question] { return known }
        if isCopy { return ask(question, of: type, inCase: caseKey) }
        let outcome = obstacle.map { .missed($0) } ?? runCopies(until: question, of: type)
        outcomes[question] = outcome
        return outcome
    }

    // MARK: In this process

    private func runCopies(until question: String, of type: Any.Type) -> Outcome {
        var bytes = [UInt8](repeating: 0, count: Self.maximumReportBytes)
        var reason = "a forked process hangs or is killed"
        var hasBegun = false
        // A copy hangs if it needs a lock that another thread has held at its birth. The next one is likely to be luckier.
        for seconds: UInt32 in [1, 1, 2, 4] {
            // Unsafe: the copy has this object at the same address.
            let count = raft_copy_run(
                &bytes, Self.maximumReportBytes, seconds, Unmanaged.passUnretained(self).toOpaque()
            ) {
                if let pointer = $0 { Unmanaged<DecoderProbe>.fromOpaque(pointer).takeUnretainedValue().runAsCopy() }
            }
            guard count >= 0 else {
                reason = "fork has failed: \(String(cString: strerror(Int32(-count))))"
                continue
            }
            hasBegun = hasBegun || count > 0
            for report in bytes[..<count].split(separator: Self.endOfReport) { take(report) }
            if let outcome = outcomes[question] { return outcome }
        }
        if hasBegun { return .missed("init(from:) of \(type) hangs or is killed in a forked process") }
        // The type is not the cause, so the others would fare no better.
        obstacle = reason
        return .missed(reason)
    }

    private func take(_ report: ArraySlice<UInt8>) {
        let words = report.split(separator: Self.endOfWord, omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard words.count >= 2, words[0] != "begun" else { return }
        let outcome: Outcome = words[0] == "trapped" ? .trapped : .answered(Array(words[2...]))
        outcomes[words[1]] = outcome
        Self.finished.withLock { $0[words[1]] = outcome }
    }

    // MARK: In a copy

    /// Called again after each crash.
    private func runAsCopy() {
        if isCopy {
            guard let question = exchange(&runningQuestion, with: nil) else { return }
            if outcomes[question] != nil {
                mayHoldLock = true
            } else if mayHoldLock {
                // That lock may be the cause, so this is not reported, and the next copy asks again.
                outcomes[question] = .missed("")
            } else {
                outcomes[question] = .trapped
                report(["trapped", question])
            }
        }
        isCopy = true
        work(self)
    }

    private func ask(_ question: String, of type: any Decodable.Type, inCase caseKey: String?) -> Outcome {
        report(["begun", question])
        runningQuestion = question
        // At once, because the initializer may never return.
        let decoder = RefusingDecoder(caseKey: caseKey) { [self] request in
            guard outcomes[question] == nil else { return }
            outcomes[question] = .answered(request.words)
            report(["answered", question] + request.words)
        }
        let hasReturned = (try? type.init(from: decoder)) != nil
        decoder.note(hasReturned ? .nothing : .unknown)
        runningQuestion = nil
        return outcomes[question] ?? .answered([])
    }

    private func report(_ words: [String]) {
        let bytes = Array(words.map(\.utf8).joined(separator: [Self.endOfWord])) + [Self.endOfReport]
        raft_copy_report(bytes, bytes.count)
    }
}
