internal import Foundation

/// The program that runs the tests. On macOS it belongs to SwiftPM, and loads them from a bundle.
public enum TestProgram {
    /// The first arguments of another run.
    static var bundleArguments: [String] {
        let first = Array(CommandLine.arguments.dropFirst().prefix(2))
        return first.first == "--test-bundle-path" ? first : []
    }

    /// Where the tests were built, beside the other programs.
    public static var folder: String {
        let bundle = bundleArguments.last.map { URL(filePath: $0.components(separatedBy: "/Contents/MacOS/")[0]) }
        return (bundle ?? Bundle.main.executableURL!).deletingLastPathComponent().path
    }
}
