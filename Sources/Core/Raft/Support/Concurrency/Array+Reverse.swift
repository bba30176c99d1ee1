extension Array {
    /// Like `reverse()`, which copies the elements and so counts the references to all their parts.
    mutating func reverseByMoving() {
        withUnsafeMutableBufferPointer { all in
            for low in 0..<all.count / 2 { all.swapAt(low, all.count - 1 - low) }
        }
    }
}
