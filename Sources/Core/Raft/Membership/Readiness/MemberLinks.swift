/// Which of the other members answer the requests of one member.
package struct MemberLinks: Hashable, Sendable {
    package var reached: [NodeID] = []
    package var unreached: [NodeID] = []
    /// Those that have not answered yet, and have not had enough time for it.
    package var untested: [NodeID] = []

    package init(reached: [NodeID] = [], unreached: [NodeID] = [], untested: [NodeID] = []) {
        self.reached = reached
        self.unreached = unreached
        self.untested = untested
    }

    /// The members that no decision may rely on. Reports to people name only ``unreached``.
    package var missing: [NodeID] { unreached + untested }
}
