// Campaigns are built from the parts of the simulator, and return its reports.
@_exported public import RaftSimulation
