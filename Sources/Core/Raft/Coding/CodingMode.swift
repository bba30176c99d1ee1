internal import RaftPlatform

extension ClusterVersion {
    /// From this version on, values are read exactly: see ``CodingMode``.
    package static let exactCoding = ClusterVersion(rawValue: 8)
}

/// Which cluster version the coders of this thread follow.
///
/// Before ``ClusterVersion/exactCoding`` they are lenient: bytes and lists of numbers stand for each other, null is a
/// `typeMismatch`, `superDecoder` needs its key, only a part of CBOR is read, and a `Decimal` may be NaN. A type can tell each
/// of these differences, so the entries of that time must keep them, or a replay would give another state.
///
/// The rules belong to the thread, because the coders are called through the program's `init(decoding:)`.
package enum CodingMode: Int, Sendable {
    /// A command is new, and is read exactly. States, outputs and queries are read as with ``stored``.
    case usual
    /// Bytes are read exactly, and leniently if that fails. Timers, messages, replies and saved actors keep their bytes when
    /// the version rises, and a command may be checked before the rise and applied after it.
    case stored
    /// Everything is coded leniently, as 0.8.0 does it.
    case earlier

    // Unsafe: the value of the key is a raw value, and no address.
    /// Nil if the process has no key left.
    private static let key: pthread_key_t? = {
        var key = pthread_key_t()
        return pthread_key_create(&key, nil) == 0 ? key : nil
    }()

    /// The rules for the entries and snapshots of a version.
    package init(storedAt version: ClusterVersion) { self = version < .exactCoding ? .earlier : .stored }

    static var ofThread: CodingMode {
        get { key.flatMap { CodingMode(rawValue: Int(bitPattern: pthread_getspecific($0))) } ?? .usual }
        set { if let key { pthread_setspecific(key, UnsafeRawPointer(bitPattern: newValue.rawValue)) } }
    }

    /// Runs synchronous code under these rules.
    @inline(__always)
    package func run<Value, Failure>(_ body: () throws(Failure) -> Value) throws(Failure) -> Value {
        let outer = enter()
        defer { leave(to: outer) }
        return try body()
    }

    /// Returns the rules that these replace.
    package func enter() -> CodingMode {
        let outer = Self.ofThread
        if outer != self { Self.ofThread = self }
        return outer
    }

    package func leave(to outer: CodingMode) { if outer != self { Self.ofThread = outer } }

    func leniency(for use: CBOR.Use) -> CBORDecoder.Leniency {
        switch self {
        case .usual: use == .command ? .never : .afterFailure
        case .stored: .afterFailure
        case .earlier: .always
        }
    }
}
