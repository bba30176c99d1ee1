package import Raft

/// The state machine of the simulated cluster: a small key-value store. Each command has a unique serial number, so
/// that the checker can recognize it everywhere.
package struct SimulatedStore: InMemoryStateMachine {
    package struct Command: ReplicatedCommand, Hashable {
        package enum Change: Hashable {
            case put(String)
            /// Sets the new value if the current one is equal to `expected`. Nil expects that there is none.
            case compareAndSwap(expected: String?, new: String)
            case append(String)
        }
        package var serial: UInt64
        package var key: String
        package var change: Change
        /// The number of additional bytes without meaning. They give entries different sizes.
        package var padding = 0

        package init(serial: UInt64, key: String, _ change: Change, padding: Int = 0) {
            self.serial = serial
            self.key = key
            self.change = change
            self.padding = padding
        }

        package func encode(into bytes: inout [UInt8]) {
            func add(_ text: String) {
                bytes.append(UInt8(truncatingIfNeeded: text.utf8.count))
                bytes.append(UInt8(truncatingIfNeeded: text.utf8.count >> 8))
                bytes.append(contentsOf: text.utf8)
            }
            withUnsafeBytes(of: serial.littleEndian) { bytes.append(contentsOf: $0) }
            add(key)
            switch change {
            case .put(let value):
                bytes.append(0)
                add(value)
            case .compareAndSwap(let expected, let new):
                bytes.append(expected == nil ? 1 : 2)
                if let expected { add(expected) }
                add(new)
            case .append(let value):
                bytes.append(3)
                add(value)
            }
            bytes.append(contentsOf: repeatElement(0xA5, count: padding))
        }

        package init(decoding bytes: ArraySlice<UInt8>) throws {
            let corrupt = RaftError(.corrupt, "cannot decode a command of \(bytes.count) bytes")
            var rest = bytes
            func take(_ count: Int) throws -> ArraySlice<UInt8> {
                guard rest.count >= count else { throw corrupt }
                defer { rest = rest.dropFirst(count) }
                return rest.prefix(count)
            }
            func text() throws -> String {
                let length = try take(2)
                let count = Int(length[length.startIndex]) | Int(length[length.startIndex + 1]) << 8
                return String(decoding: try take(count), as: UTF8.self)
            }
            serial = try take(8).reversed().reduce(0) { $0 << 8 | UInt64($1) }
            key = try text()
            switch try take(1).first {
            case 0: change = .put(try text())
            case 1: change = .compareAndSwap(expected: nil, new: try text())
            case 2: change = .compareAndSwap(expected: try text(), new: try text())
            case 3: change = .append(try text())
            default: throw corrupt
            }
            padding = rest.count
        }
    }

    /// The result of a command, and its index in the log.
    package struct Output: Hashable, ReplicatedOutput {
        package var index: LogIndex
        /// False for a compare-and-swap that did not swap.
        package var isDone: Bool

        package init(index: LogIndex, isDone: Bool) {
            self.index = index
            self.isDone = isDone
        }
        package func encode(into bytes: inout [UInt8]) {
            index.rawValue.encode(into: &bytes)
            isDone.encode(into: &bytes)
        }
        package init(decoding bytes: ArraySlice<UInt8>) throws {
            index = LogIndex(try UInt64(decoding: bytes.prefix(8)))
            isDone = try Bool(decoding: bytes.dropFirst(8))
        }
    }

    package static let execution = StateMachineExecution.inline
    /// Reports each applied command, and the state after it, to the checker.
    let onApply: @Sendable (UInt64, LogID, _ state: UInt64) -> Void
    /// Called before each command. An error that it throws is thrown by the state machine.
    let willApply: @Sendable () throws -> Void
    package private(set) var values: [String: String] = [:]
    package private(set) var last: LogIndex = 0
    /// A hash over all changes so far and their results.
    private(set) var hash: UInt64 = 0xCBF2_9CE4_8422_2325

    /// A wrong part of the state, which only its digest and its snapshots show; nil if states are not compared.
    private let flaw: Locked<UInt64>?
    package var stateDigest: UInt64? { flaw?.withLock { hash ^ $0 } }

    package static let makesSnapshots = true
    /// Reports a restored state, and the last command in it, to the checker.
    let onRestore: @Sendable (_ state: UInt64, LogIndex, LogID) -> Void

    init(
        flaw: Locked<UInt64>? = nil, willApply: @escaping @Sendable () throws -> Void = {},
        onApply: @escaping @Sendable (UInt64, LogID, _ state: UInt64) -> Void,
        onRestore: @escaping @Sendable (_ state: UInt64, LogIndex, LogID) -> Void
    ) {
        (self.flaw, self.willApply) = (flaw, willApply)
        self.onApply = onApply
        self.onRestore = onRestore
    }

    package mutating func apply(_ command: Command, at id: LogID) throws -> Output {
        try willApply()
        var isDone = true
        switch command.change {
        case .put(let value): values[command.key] = value
        case .compareAndSwap(let expected, let new):
            isDone = values[command.key] == expected
            if isDone { values[command.key] = new }
        case .append(let value): values[command.key, default: ""] += value
        }
        hash = (hash ^ command.serial ^ (isDone ? 0 : 1 << 63)) &* 0x0000_0100_0000_01B3
        last = id.index
        onApply(command.serial, id, hash)
        return Output(index: id.index, isDone: isDone)
    }

    // MARK: Snapshots

    /// The snapshot is text: the index of the last command, the hash, any flaw, and each key with its value, ordered by key.
    package mutating func snapshot() -> StateSnapshot {
        let value = flaw?.withLock { $0 } ?? 0
        let suffix = value == 0 ? "" : " \(value)"
        return StateSnapshot { [last, hash, values] write in
            try write(Array("\(last) \(hash)\(suffix)\n".utf8)[...])
            for (key, value) in values.sorted(by: { $0.key < $1.key }) {
                try write(Array("\(key)\n\(value)\n".utf8)[...])
            }
        }
    }

    package mutating func restore(_ contents: inout SnapshotContents, through id: LogID) throws {
        let corrupt = RaftError(.corrupt, "cannot decode a snapshot")
        let text = String(decoding: try contents.all(), as: UTF8.self)
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
        let numbers = (lines.first ?? "").split(separator: " ").compactMap { UInt64($0) }
        guard (2...3).contains(numbers.count), lines.count % 2 == 1 else { throw corrupt }
        last = LogIndex(numbers[0])
        hash = numbers[1]
        flaw?.withLock { $0 = numbers.dropFirst(2).first ?? 0 }
        values = [:]
        for position in stride(from: 1, to: lines.count, by: 2) {
            values[String(lines[position])] = String(lines[position + 1])
        }
        onRestore(hash, last, id)
    }
}
