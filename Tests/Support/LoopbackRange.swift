/// Linux answers at all addresses of 127.0.0.0/8, macOS only at 127.0.0.1.
public enum LoopbackRange {
    #if os(Linux)
        public static let isAvailable = true
    #else
        public static let isAvailable = false
    #endif

    /// For tests that only prefer an address whose ports nobody else takes.
    public static func preferring(_ address: String) -> String { isAvailable ? address : "127.0.0.1" }
}
