/// Reports the progress of long work on standard error, at most once a second. Work that takes less than a second
/// reports nothing.
package final class ProgressLine: Sendable {
    private let state: Locked<(next: ContinuousClock.Instant, text: String, hasShown: Bool)>

    package init() { state = Locked((.now + .seconds(1), "", false)) }

    package func show(_ text: @autoclosure () -> String) {
        state.withLock { state in
            guard ContinuousClock.now >= state.next else { return }
            state = (.now + .seconds(1), text(), true)
            Console.error(state.text)
        }
    }

    /// Prints a last line, if any progress was printed.
    package func end(_ text: @autoclosure () -> String = "") {
        let hasShown = state.withLock { $0.hasShown }
        if hasShown { Console.error(text()) }
    }
}
