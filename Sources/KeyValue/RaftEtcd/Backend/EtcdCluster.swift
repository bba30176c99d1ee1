package struct EtcdLeaseGrant: Hashable, Sendable {
    /// The wanted time in seconds.
    package var seconds: Int64
    /// The wanted id; 0 to let the store choose one.
    package var id: Int64
    package init(seconds: Int64, id: Int64 = 0) {
        self.seconds = seconds
        self.id = id
    }
}

package struct EtcdLease: Hashable, Sendable {
    package var id: Int64
    /// The time in seconds after which the lease ends unless it is kept alive.
    package var seconds: Int64
    package init(id: Int64, seconds: Int64) {
        self.id = id
        self.seconds = seconds
    }
}

package struct EtcdLeaseTimes: Hashable, Sendable {
    /// The seconds that are left, and those after which the lease ends if it is not kept alive.
    package var remainingSeconds: Int64
    package var grantedSeconds: Int64
    package var keys: [[UInt8]]
    package init(remainingSeconds: Int64, grantedSeconds: Int64, keys: [[UInt8]] = []) {
        self.remainingSeconds = remainingSeconds
        self.grantedSeconds = grantedSeconds
        self.keys = keys
    }
}

package struct EtcdMember: Hashable, Sendable {
    package var id: UInt64
    package var name: String
    /// The URLs for other members, and those for clients.
    package var peerURLs: [String]
    package var clientURLs: [String]
    package var isLearner: Bool
    package init(id: UInt64, name: String, peerURLs: [String], clientURLs: [String], isLearner: Bool = false) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
        self.clientURLs = clientURLs
        self.isLearner = isLearner
    }
}

package enum EtcdMemberChange: Hashable, Sendable {
    case add(peerURLs: [String], isLearner: Bool)
    case remove(UInt64)
    case update(UInt64, peerURLs: [String])
    case promote(UInt64)
}

package struct EtcdMemberChangeResponse: Hashable, Sendable {
    /// The new member, if one was added.
    package var added: EtcdMember?
    package var members: [EtcdMember]
    package init(added: EtcdMember? = nil, members: [EtcdMember]) {
        self.added = added
        self.members = members
    }
}

package struct EtcdStatus: Hashable, Sendable {
    /// The size of the state on disk, and the part of it that is in use.
    package var storedBytes: Int64 = 0
    package var usedBytes: Int64 = 0
    /// The size of the keys and values at which puts are refused; 0 if it is not known.
    package var quotaBytes: Int64 = 0
    /// The leader's id; 0 if the node knows none.
    package var leader: UInt64 = 0
    package var commitIndex: UInt64 = 0
    package var appliedIndex: UInt64 = 0
    package var isLearner = false
    /// What an operator should look at.
    package var problems: [String] = []
    package init() {}
}

package struct EtcdAlarm: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// In a request: every kind.
        case any
        case noSpace
        case corrupt
    }
    package var member: UInt64
    package var kind: Kind
    package init(member: UInt64, _ kind: Kind) {
        self.member = member
        self.kind = kind
    }
}

package enum EtcdAlarmRequest: Hashable, Sendable {
    case list
    /// With member 0: on every member.
    case activate(EtcdAlarm)
    case deactivate(EtcdAlarm)
}

package struct EtcdHash: Hashable, Sendable {
    package var hash: UInt32
    /// The revision whose keys were hashed.
    package var revision: Int64
    /// The revision through which the history was removed.
    package var compactRevision: Int64
    package init(hash: UInt32, revision: Int64, compactRevision: Int64) {
        self.hash = hash
        self.revision = revision
        self.compactRevision = compactRevision
    }
}
