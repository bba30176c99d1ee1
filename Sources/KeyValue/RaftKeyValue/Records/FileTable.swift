/// A dictionary by the number of a record file. It finds the newer files without hashing.
struct FileTable<Value: AnyObject> {
    private var all: [UInt32: Value] = [:]
    /// The entry that was set last, by the low byte of its number.
    private var newest = [(number: UInt32, value: Value?)](repeating: (0, nil), count: 256)

    var keys: [UInt32: Value].Keys { all.keys }
    var values: [UInt32: Value].Values { all.values }

    subscript(number: UInt32) -> Value? {
        @inline(__always) get {
            let slot = newest[Int(number & 255)]
            return slot.number == number ? slot.value : all[number]
        }
        set {
            all[number] = newValue
            newest[Int(number & 255)] = (number, newValue)
        }
    }
}
