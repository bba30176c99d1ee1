/// Says how far a scope has got that runs several calls, which may all have the same subject.
package protocol BatchProgress: AnyObject, Sendable {
    /// The call that is running. It is read on other threads.
    var position: Int { get }
}
