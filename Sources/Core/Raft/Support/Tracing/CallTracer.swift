/// Begins spans for the calls of a client, such as those of `KeyValueClient`.
public protocol CallTracer: AnyObject, Sendable {
    /// Begins the span of a call, as a child of the calling task's span, if there is one.
    ///
    /// - Parameter method: The full name of the called method.
    /// - Returns: Nil if the trace is not sampled. The call then costs nothing more.
    func begin(_ method: String) -> (any CallSpan)?
}

/// The span of a call in progress.
public protocol CallSpan: AnyObject, Sendable {
    /// What the other side needs to continue the trace.
    var context: TraceContext { get }
    /// Ends the span. Only the first call has an effect.
    ///
    /// - Parameter failure: Why the call failed; nil if it succeeded.
    func end(failure: String?)
}
