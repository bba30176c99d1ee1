import Foundation
import Testing

@testable import RaftCommandLine

@Suite("The exit of a program")
struct ExitTests {
    @Test("It ends with its code and flushes its files, although a thread keeps the lock of a stream")
    func lockedStream() async {
        let result = await #expect(processExitsWith: .exitCode(7), observing: [\.standardOutputContent]) {
            let isLocked = DispatchSemaphore(value: 0)
            Thread.detachNewThread {
                if let stream = fopen("/dev/null", "r") { flockfile(stream) }
                isLocked.signal()
                while true { pause() }
            }
            func waitForLock() { isLocked.wait() }
            waitForLock()
            atexit { abort() }
            if let file = fdopen(dup(1), "w") { fputs("buffered", file) }
            // Ends a process that waits for the lock.
            alarm(30)
            Console.leave(7)
        }
        let output = String(decoding: result?.standardOutputContent ?? [], as: UTF8.self)
        #expect(output.contains("buffered"))
    }
}
