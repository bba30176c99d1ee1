/// A response, or a part of one.
package enum HTTPPart: Sendable {
    case page(HTTPPage)
    /// One more line of a response whose length is not known.
    case line([UInt8])
    /// The last line, if there is one.
    case end([UInt8]?)
}

/// What an ``HTTPService`` gives to its connection.
package protocol HTTPAnswer: CountedAnswer {
    /// Called on the connection's event loop.
    ///
    /// - Parameter hasBegun: whether a line was sent already. Then the status of the response is too.
    func part(hasBegun: Bool) -> HTTPPart
}
