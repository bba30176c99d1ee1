import RaftSimulation

/// A bug that ``BrokenNetwork`` plants in its transports.
enum Bug: CaseIterable {
    case losesFieldOfHello, reportsOwnHello
    case losesFieldOfRequest, changesEntries, losesSnapshots
    case losesFieldOfReply, repliesOnNewestLink, claimsReusablePath
    case repeatsForwards, losesEarlyForwards, losesReplyToForward
    case losesLargeRequests, losesLargeReplies, queuesLittle
    case servesEverybody, callsEverybody, hidesReason, hidesRemoval, claimsRemoval
    case admitsOnce
    case trustsAddress, trustsSender
    case sendsAfterClose, reportsAfterClose
    case hidesBrokenLink, sendsAfterStop
    case keepsSilentLinks, keepsSilentSnapshotLinks, reusesSilentConnection
    case probesAlwaysFail
    case opensTwice, neverReportsOpening, closesTwice, closesDuringConnect

    /// The check that must notice the bug, and how its description begins.
    var violation: (check: TransportConformance.Check, text: String) {
        switch self {
        case .losesFieldOfHello: (.opens, "a hello arrived changed")
        case .reportsOwnHello: (.opens, "the observer of a link got something else")
        case .losesFieldOfRequest: (.requests, "one heartbeat request arrived changed")
        case .changesEntries: (.requests, "one append request arrived changed")
        case .losesSnapshots: (.requests, "not every snapshot request arrived")
        case .losesFieldOfReply: (.replies, "a reply arrived changed")
        case .repliesOnNewestLink: (.replies, "a reply did not arrive on the link of its request")
        case .claimsReusablePath: (.replies, "a second reply on a reusable path did not arrive")
        case .repeatsForwards: (.forwards, "a forwarded write arrived twice")
        case .losesEarlyForwards: (.forwards, "not every forward request arrived")
        case .losesReplyToForward: (.forwards, "not every forwarded write got its reply")
        case .losesLargeRequests, .queuesLittle: (.largeMessages, "not every append request arrived")
        case .losesLargeReplies: (.largeMessages, "a reply did not arrive")
        case .servesEverybody: (.admission, "a link opened, although the peer refuses")
        case .callsEverybody: (.admission, "a link opened, although the caller refuses")
        case .hidesReason: (.admission, "the caller did not learn why")
        case .hidesRemoval: (.admission, "`isRemoval` is false")
        case .claimsRemoval: (.admission, "`isRemoval` is true")
        case .admitsOnce: (.admitsEachRequest, "a request of a node that is no longer accepted arrived")
        case .trustsAddress: (.identities, "a link opened, although node 2 answers")
        case .trustsSender: (.identities, "node 1 got a request through")
        case .sendsAfterClose: (.closes, "a request arrived that was sent after")
        case .reportsAfterClose: (.closes, "the observer got an event after")
        case .hidesBrokenLink: (.stops, "a link to a stopped transport did not close")
        case .sendsAfterStop: (.stops, "a link of a stopped transport delivered")
        case .keepsSilentLinks: (.silentLinks, "a silent link did not close")
        case .keepsSilentSnapshotLinks: (.silentLinks, "a silent link for snapshots did not close")
        case .reusesSilentConnection: (.silentLinks, "after the silent links had closed, no new link")
        case .probesAlwaysFail: (.probes, "a probe reported that nothing listens")
        case .opensTwice: (.callbacks, "`linkOpened` was called twice")
        case .neverReportsOpening: (.callbacks, "`linkReceived` was called before `linkOpened`")
        case .closesTwice: (.callbacks, "`linkClosed` was called after `linkClosed`")
        case .closesDuringConnect: (.callbacks, "`linkClosed` was called during a call")
        }
    }
}
