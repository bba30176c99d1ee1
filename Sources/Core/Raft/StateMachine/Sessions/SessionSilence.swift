/// A session's last activity, and when this node first saw it.
struct SessionSilence {
    let lastActive: LogIndex
    let since: Instant

    init(of session: SessionSummary, after earlier: SessionSilence?, now: Instant) {
        lastActive = session.lastActive
        if let earlier, earlier.lastActive == session.lastActive {
            since = earlier.since
        } else {
            since = now
        }
    }
}
