extension RandomAccessCollection where Index == Int {
    /// The index of the first element that fulfils a condition which all later ones fulfil, too; the end if none does.
    @inlinable
    package func partitionPoint(where isReached: (Element) -> Bool) -> Int {
        var (low, high) = (startIndex, endIndex)
        while low < high {
            let middle = (low + high) / 2
            if isReached(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
