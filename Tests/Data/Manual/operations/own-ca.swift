// with: Examples/StateMachines/Durable/Votes.swift
import RaftNodes

func listen(options: inout NodeOptions<Votes>) {
    // block: options.peerListener
}
