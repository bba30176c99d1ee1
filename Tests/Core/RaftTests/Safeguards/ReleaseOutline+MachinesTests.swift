import Foundation
import Testing

@testable import Raft

@Suite("Changed states and outputs of a state machine")
struct MachineOutlineTests {
    private struct Order: ReplicatedCommand, Codable {}

    private struct Machine<State: Codable & Sendable, Output: Sendable>: StateMachine, Codable {
        var state: State?
        func apply(_ order: Order, at id: LogID) throws -> Output { throw RaftError(.stateMachine, "unused") }
    }

    private enum Status: Int, Codable { case open, paid }
    private enum MovedStatus: Int, Codable { case draft, open, paid }
    private enum LongerStatus: Int, Codable { case open, paid, shipped }
    private enum Refusal: Error, Codable { case soldOut }
    private struct Receipt: Codable { var total: Int }
    private struct NotedReceipt: Codable { var total: Int, note: String? }
    private struct TaxedReceipt: Codable { var total: Int, tax: Int }
    private struct DeclaredReceipt: ReplicatedOutput, Codable { var total: Int }

    private struct OwnBytes: ReplicatedOutput {
        init(decoding bytes: ArraySlice<UInt8>) {}
        func encode(into bytes: inout [UInt8]) {}
    }

    private func refusals(from old: (some StateMachine).Type, to new: (some StateMachine).Type) -> [String] {
        let earlier = ReleaseOutline(machine: old, initial: nil, version: 1, build: "a")
        let later = ReleaseOutline(machine: new, initial: nil, version: 2, build: "b")
        return later.objections(to: earlier.encoded)?.filter(\.isDecisive).map(\.text) ?? ["no outline"]
    }

    private func refusal<Old: Sendable, New: Sendable>(ofOutput _: Old.Type, to _: New.Type) -> String? {
        refusals(from: Machine<Int, Old>.self, to: Machine<Int, New>.self).first
    }

    @Test("A case that moves the raw values of a state is refused, and one at the end is not")
    func state() {
        #expect(
            refusals(from: Machine<Status, Void>.self, to: Machine<MovedStatus, Void>.self).last
                == "in the state, state.paid has the raw value 2 instead of 1")
        #expect(refusals(from: Machine<Status, Void>.self, to: Machine<LongerStatus, Void>.self) == [])
    }

    @Test("A number does not become a date")
    func date() {
        #expect(
            refusals(from: Machine<Double, Void>.self, to: Machine<Date, Void>.self)
                == ["in the state, state has changed from Double to Date"])
    }

    @Test("An output whose bytes change is refused")
    func changedOutput() {
        #expect(
            refusal(ofOutput: String.self, to: String?.self)
                == "in the output, its value has changed from String to Optional")
        #expect(refusal(ofOutput: [UInt8].self, to: [Int].self) != nil)
        #expect(refusal(ofOutput: Int32.self, to: Int.self) != nil)
        #expect(refusal(ofOutput: Int?.self, to: Int.self) != nil)
        #expect(refusal(ofOutput: Void.self, to: Receipt.self) != nil)
        #expect(refusal(ofOutput: Receipt.self, to: TaxedReceipt.self) != nil)
        #expect(refusal(ofOutput: Receipt.self, to: Result<Receipt, Refusal>.self) != nil)
        #expect(refusal(ofOutput: Result<String, Refusal>.self, to: Result<String?, Refusal>.self) != nil)
        #expect(refusal(ofOutput: DeclaredReceipt.self, to: DeclaredReceipt?.self) != nil)
        #expect(refusal(ofOutput: OwnBytes.self, to: OwnBytes?.self) != nil)
    }

    @Test("An output that keeps its bytes is accepted")
    func keptOutput() {
        #expect(refusal(ofOutput: Int64.self, to: Int.self) == nil)
        #expect(refusal(ofOutput: Receipt.self, to: NotedReceipt.self) == nil)
        #expect(refusal(ofOutput: Receipt.self, to: Receipt?.self) == nil)
        #expect(refusal(ofOutput: Receipt.self, to: DeclaredReceipt.self) == nil)
        #expect(refusal(ofOutput: Result<Receipt, Refusal>.self, to: Result<NotedReceipt, Refusal>.self) == nil)
        #expect(refusal(ofOutput: OwnBytes?.self, to: OwnBytes?.self) == nil)
        #expect(refusal(ofOutput: String.self, to: OwnBytes.self) == nil)
    }
}
