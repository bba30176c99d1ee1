internal import CFuzzer
internal import Foundation
internal import RaftPlatform

/// Checks a requirement of a target, with or without optimisation.
func require(_ condition: Bool, _ text: @autoclosure () -> String) {
    if !condition { fatalError(text()) }
}

/// `raft-fuzz list` prints the targets. `raft-fuzz seeds TARGET DIRECTORY [KEPT]` writes the initial corpus: real
/// inputs, and those of a file with one input per line in Base64. `raft-fuzz TARGET …` passes the other arguments to
/// libFuzzer: corpus directories and options, or files to run once.
@main
struct RaftFuzz {
    /// The running target. Set once before libFuzzer calls back on its only thread.
    nonisolated(unsafe) static var current: Target?

    static func main() throws {
        let arguments = CommandLine.arguments
        switch arguments.dropFirst().first {
        case "list": for target in Target.all { print(target.name) }
        case "seeds" where [4, 5].contains(arguments.count):
            guard let target = find(arguments[2]) else { exit(2) }
            let kept = try arguments.dropFirst(4).flatMap { path in
                try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n")
                    .map { Array(Data(base64Encoded: String($0)) ?? Data()) }
            }
            for (number, seed) in (try target.seeds() + kept).enumerated() {
                write(seed, to: "\(arguments[3])/seed-\(number)")
            }
        case .some(let name):
            guard let target = find(name) else { exit(2) }
            current = target
            // To merge corpora, libFuzzer starts this program again through a shell command that begins with the
            // program's name. The target must therefore be part of that name.
            var argv: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>? = CommandLine.unsafeArgv.advanced(by: 1)
            argv![0] = strdup("\(arguments[0]) \(name)")
            var argc = CommandLine.argc - 1
            exit(
                LLVMFuzzerRunDriver(&argc, &argv) { data, size in
                    RaftFuzz.current!.run(Array(UnsafeBufferPointer(start: data, count: size)))
                    return 0
                })
        case nil:
            print("usage: raft-fuzz list | seeds TARGET DIRECTORY [KEPT] | TARGET [libFuzzer's arguments]")
            exit(2)
        }
    }

    private static func find(_ name: String) -> Target? {
        if let target = Target.all.first(where: { $0.name == name }) { return target }
        print("no target \(name); there are: \(Target.all.map { $0.name }.joined(separator: ", "))")
        return nil
    }
}
