/// The callbacks for a request that is being answered. All are called on the connection's event loop.
package struct HTTPExchange {
    /// Set for a response that has many parts, or may take any time.
    package var observer: (any HTTPStreamObserver)?
    /// Takes the body, if the response has begun without it.
    package var bodyReader: (any HTTPBodyReader)?
    package var everySecond: (() -> Void)?

    package init(observer: (any HTTPStreamObserver)? = nil) { self.observer = observer }
}

package protocol HTTPStreamObserver: AnyObject, Sendable {
    /// The oldest message that had not left this process yet has done so. Called once for each message, until the end.
    func messageLeft()
    /// The stream has ended, for whatever reason. Called once; nothing follows.
    func ended()
}

package protocol HTTPBodyReader: AnyObject {
    func append(_ bytes: some Sequence<UInt8>)
    func finish()
}
