internal import RaftPlatform

/// The mode of the terminal in which keys arrive at once and are not shown.
///
/// The previous mode returns whatever ends the process: a normal end, a signal or a crash. Nothing else about the terminal
/// is changed, so after SIGKILL, which nobody can handle, the shell restores everything.
enum TerminalMode {
    // nonisolated(unsafe): set before the handlers are installed and the first other thread uses it, and never again.
    nonisolated(unsafe) private static var original = termios()
    // nonisolated(unsafe): like `original`.
    nonisolated(unsafe) private static var own = termios()

    /// Changes the mode of the terminal at standard input.
    static func begin() throws(Failure) {
        guard tcgetattr(0, &original) == 0 else { throw .system("read the mode of", "the terminal") }
        own = original
        own.c_lflag &= ~tcflag_t(ICANON | ECHO)
        for number in [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV] {
            signal(number) { number in
                // The default action ends the process when this handler returns.
                TerminalMode.restore()
                signal(number, SIG_DFL)
                raise(number)
            }
        }
        signal(SIGTSTP) { _ in TerminalMode.pause() }
        apply()
    }

    /// Returns to the previous mode. Safe in a signal handler.
    static func restore() { set(original) }

    private static func apply() { set(own) }

    private static func set(_ mode: termios) {
        var mode = mode
        tcsetattr(0, TCSANOW, &mode)
    }

    /// Stops the process, as Ctrl-Z asks for, and changes the mode again when the process continues.
    private static func pause() {
        restore()
        signal(SIGTSTP, SIG_DFL)
        var signals = sigset_t()
        sigemptyset(&signals)
        sigaddset(&signals, SIGTSTP)
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
        raise(SIGTSTP)
        signal(SIGTSTP) { _ in TerminalMode.pause() }
        apply()
    }

    /// The size of the terminal at standard output; 80 × 24 if it does not report one.
    static var size: (width: Int, height: Int) {
        var size = winsize()
        guard ioctl(1, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0, size.ws_row > 0 else { return (80, 24) }
        return (Int(size.ws_col), Int(size.ws_row))
    }

    enum Input {
        case key(Character)
        case nothing
        /// The terminal is gone.
        case end
    }

    /// Waits up to a fifth of a second for a key.
    static func read() -> Input {
        var input = pollfd(fd: 0, events: Int16(POLLIN), revents: 0)
        guard poll(&input, 1, 200) > 0 else { return .nothing }
        var byte: UInt8 = 0
        let count = RaftPlatform.read(0, &byte, 1)
        if count < 0, errno == EINTR { return .nothing }
        return count == 1 ? .key(Character(UnicodeScalar(byte))) : .end
    }
}
