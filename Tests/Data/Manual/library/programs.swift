// with: Examples/StateMachines/Durable/Votes.swift
import RaftNodes

// block: extension Votes

// block: func serve
