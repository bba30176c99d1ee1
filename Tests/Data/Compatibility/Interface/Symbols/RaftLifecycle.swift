import Raft
import RaftLifecycle
import ServiceLifecycle

// Uses every public symbol that RaftLifecycle had in the released version. This code is compiled and never run.

func usesRaftService<Machine>(_ it: inout RaftService<Machine>) async throws where Machine: StateMachine {
    _ = it.node as RaftNode<Machine>
    _ = RaftService<Machine>(given(RaftNode<Machine>.self))
    try await it.run()
}
