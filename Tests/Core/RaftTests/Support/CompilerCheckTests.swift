import Testing

@testable import Raft

@Test("This compiler passes the check that an untested one gets at the start")
func compilerCheck() { #expect(CompilerCheck.firstDifference == nil) }
