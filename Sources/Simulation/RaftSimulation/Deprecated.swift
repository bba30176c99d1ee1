// As Deprecated.swift of Raft.

/// Reduces a failing simulation to the faults that it needs.
@available(*, deprecated, message: "run raft-simulate --shrink")
public typealias Shrinker = FaultShrinker

/// Makes a simulation from a seed, a profile and a list of faults.
@available(*, deprecated, message: "run raft-simulate --shrink")
public typealias SimulationMaker = SimulationFactory
