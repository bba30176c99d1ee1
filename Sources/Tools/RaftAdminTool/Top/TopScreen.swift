/// Draws `raft top` on the terminal and obeys keys, on a thread of its own.
final class TopScreen: Sendable {
    private let state: Locked<(view: TopView, hasChanged: Bool)>

    init(_ view: TopView) { state = Locked((view, true)) }

    /// Changes the picture. It is drawn soon.
    func update(_ change: (inout TopView) -> Void) {
        state.withLock { state in
            change(&state.view)
            state.hasChanged = true
        }
    }

    /// Runs until the user quits or the terminal is gone, and then ends the process.
    func run() -> Never {
        var size = TerminalMode.size
        // Scrolls up what is on the screen instead of overwriting it.
        var text = String(repeating: "\n", count: size.height)
        while true {
            let current = TerminalMode.size
            if current != size {
                size = current
                text += "\u{1B}[2J"
                update { _ in }
            }
            let view = state.withLock { state in
                defer { state.hasChanged = false }
                return state.hasChanged ? state.view : nil
            }
            if let view {
                // The last line stays free for the shell's prompt.
                let lines = view.lines(
                    width: size.width, height: size.height - 1, color: Console.usesColor, showsKeys: true)
                // From the upper left corner. Each line clears its rest, and the last one everything below.
                text += "\u{1B}[H" + lines.map { $0 + "\u{1B}[K\n" }.joined() + "\u{1B}[J"
                guard Console.write(1, Array(text.utf8)) == nil else { quit() }
                text = ""
            }
            switch TerminalMode.read() {
            case .key("q"), .key("Q"), .end: quit()
            case .key(let key): update { _ = $0.press(key) }
            case .nothing: break
            }
        }
    }

    private func quit() -> Never {
        TerminalMode.restore()
        Console.leave(0)
    }
}
