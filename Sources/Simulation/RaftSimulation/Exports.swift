// Histories are a small module of their own, which the server's command line links without the simulator.
@_exported public import RaftHistory
