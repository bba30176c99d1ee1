internal import Foundation

/// Unlike `print`, it does not buffer when the output is a pipe.
func printAtOnce(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }

func printAtOnce(json report: some Encodable) throws {
    printAtOnce(String(decoding: try JSONEncoder().encode(report), as: UTF8.self))
}
