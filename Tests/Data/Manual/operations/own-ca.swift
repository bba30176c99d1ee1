// with: Examples/StateMachines/Durable/Votes.swift
import RaftRuntime

func listen(options: inout NodeOptions<Votes>) {
    // block: options.peerListener
}
