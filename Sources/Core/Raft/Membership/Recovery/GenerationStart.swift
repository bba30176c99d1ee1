/// Where the log of a restored or recovered key-value store begins. Releases before 0.4.0 did not record it.
package struct GenerationStart: Hashable, Sendable {
    package let index: LogIndex
    package let isRestore: Bool

    package init(index: LogIndex, isRestore: Bool) {
        self.index = index
        self.isRestore = isRestore
    }
}
