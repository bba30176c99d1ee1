internal import Foundation
internal import Raft
internal import RaftKeyValueModel

@testable internal import RaftKeyValue

/// The index, its seals and the record files of a key-value state. An input is a list of changes to a real state, because
/// a mutated file of its own would hardly ever get past LMDB's first page.
enum StateTargets {
    static let all = [
        Target(
            name: "state",
            seeds: {
                [[0], [1], [0, 0, 0, 32, 0, 1], [1, 0, 20, 32, 0, 4], [0, 1, 40, 0, 0, 1], [0, 2, 32, 0, 0, 1]]
            },
            run: { input in
                let folder = NSTemporaryDirectory() + "raft-fuzz-\(UUID())"
                defer { try? FileManager.default.removeItem(atPath: folder) }
                do { try check(input, in: folder) } catch { require(false, "the state cannot be used: \(error)") }
            })
    ]

    private static func open(_ folder: String) throws -> KeyValueMachine {
        try KeyValueMachine(directory: folder, initialMapBytes: 1 << 16, maximumMapBytes: 1 << 26, mountID: "m")
    }

    private static func entries(_ machine: KeyValueMachine) throws -> [KeyValue] {
        try machine.range(KeyRange(), limit: .max, maximumBytes: .max).entries
    }

    /// Long keys make a tree of several levels.
    private static func fill(_ folder: String) throws -> [KeyValue] {
        let machine = try open(folder)
        var builder = EntryBatch.Builder(first: 1, term: 1)
        for number in 0..<40 as Range<UInt8> {
            let key = [number] + repeatElement(7, count: number == 9 ? 1200 : 400)
            builder.append(.command, written(KeyValueCommand.put(key: key, value: [number]).encode))
        }
        var outputs: [KeyValueOutput] = []
        try machine.apply(CommandBatch([try accepted(builder.finish())]), into: &outputs)
        let expected = try entries(machine)
        try machine.close()
        return expected
    }

    /// An odd first byte removes the seals, so that the checks of the index see the changed pages. Each change has five
    /// bytes: the file, the offset, and the bits to flip.
    private static func check(_ input: [UInt8], in folder: String) throws {
        guard let first = input.first else { return }
        let expected = try fill(folder)
        let names = [IndexFile.name, try accepted(RecordFiles.names(in: folder).min()), PageSeals.name]
        for start in stride(from: 1, to: min(input.count, 500) - 4, by: 5) {
            let change = input[start..<start + 5].map(Int.init)
            let path = folder + "/" + names[change[0] % names.count]
            let file = try FileHandle(forUpdating: URL(filePath: path))
            let offset = UInt64(change[1] | change[2] << 8 | change[3] << 16) % max(try file.seekToEnd(), 1)
            try file.seek(toOffset: offset)
            let byte = try file.read(upToCount: 1)?.first ?? 0
            try file.seek(toOffset: offset)
            try file.write(contentsOf: [byte ^ UInt8(change[4])])
            try file.close()
        }
        if first % 2 == 1 { try FileManager.default.removeItem(atPath: folder + "/" + PageSeals.name) }
        _ = StateInspection(directory: folder, mountID: "m")
        let machine = try open(folder)
        do {
            let found = try entries(machine)
            // A discarded state is empty. Without seals, so is the commit before the last, which the log brings up to date.
            let isEmpty = found.isEmpty && machine.current == 0 && input.count > 5
            require(
                found == expected || isEmpty, "a damaged state has \(found.count) keys instead of \(expected.count)")
        } catch is DamagedState {
            require(input.count > 5, "an unchanged state is called damaged")
        }
        try? machine.close()
    }
}
