// with: Examples/StateMachines/Durable/Votes.swift
import RaftRuntime

func configure() {
    // block: var options
}
