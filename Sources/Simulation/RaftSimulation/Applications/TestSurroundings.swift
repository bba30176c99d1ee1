internal import Raft
internal import RaftApplication

/// What an application of a ``TestCluster`` sees of the world.
struct TestSurroundings {
    var now: @Sendable () -> LeaderTime
    var perform: @Sendable (Any, EffectID) -> (any Error)?

    init(_ guest: TestGuest<some StateMachine>) {
        now = { [unowned guest] in guest.now }
        perform = { [unowned guest] in guest.perform($0, $1) }
    }
}
