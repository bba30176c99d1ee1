/// The memory of this process that is in RAM, in bytes; nil where the system does not tell.
struct ResidentMemory {
    let anonymous: Int?
    /// Mapped files, such as the key-value state. The kernel takes these pages back when memory is short.
    let file: Int?

    init(status lines: [String] = ContainerMemory.lines("/proc/self/status")) {
        func byteCount(_ name: String) -> Int? {
            lines.first { $0.hasPrefix(name) }.flatMap { Int($0.filter(\.isNumber)) }.map { $0 << 10 }
        }
        (anonymous, file) = (byteCount("RssAnon:"), byteCount("RssFile:"))
    }
}
