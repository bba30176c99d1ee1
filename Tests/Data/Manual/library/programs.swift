// with: Examples/StateMachines/Durable/Votes.swift
import RaftNodes

// block: extension Votes

// block: func serve

func configureMetrics(options: inout NodeOptions<Votes>) {
    // block: options.gauges
}
