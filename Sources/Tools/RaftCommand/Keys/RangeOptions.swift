internal import ArgumentParser
internal import RaftKeyValueModel

/// One key, or a range of keys that begins with it.
struct RangeOptions: ParsableArguments {
    @Argument(help: "The key.") var key: String
    @Flag(help: "All keys that begin with the key. The prefix \"\" means all keys.") var prefix = false
    @Option(help: ArgumentHelp("All keys from the key up to this one, which is not included.", valueName: "key"))
    var to: String?
    @Flag(help: "The key and all keys after it.") var onward = false

    func validate() throws {
        guard [prefix, to != nil, onward].count(where: { $0 }) <= 1 else {
            throw ValidationError("--prefix, --to and --onward exclude each other; give one of them")
        }
    }

    var isOneKey: Bool { !prefix && !onward && to == nil }

    var range: KeyRange {
        let bytes = ByteText.bytes(ofArgument: key)
        if prefix { return KeyRange(prefix: bytes) }
        if onward { return KeyRange(from: bytes) }
        return to.map { KeyRange(from: bytes, upTo: ByteText.bytes(ofArgument: $0)) } ?? KeyRange(key: bytes)
    }
}
