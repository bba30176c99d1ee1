// Campaigns are built from the parts of the simulator, and judge histories.
@_exported public import RaftHistory
@_exported public import RaftSimulation
