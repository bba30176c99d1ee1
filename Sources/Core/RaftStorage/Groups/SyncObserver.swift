/// Hears of the syncs of a ``SharedLog``, on the loop of its owner. Beginnings and ends need not alternate.
package protocol SyncObserver: Sendable {
    /// So many writes wait for the next sync.
    func syncBegins(writeCount: Int)
    /// Called after the writers have got their results.
    func syncEnded()
}
