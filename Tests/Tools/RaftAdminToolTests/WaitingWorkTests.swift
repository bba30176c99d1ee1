import RaftProtocol
import Testing

@testable import RaftAdminTool

@Suite("The list of waiting work")
struct WaitingWorkTests {
    @Test("An id names its group and its kind, and is not taken for that of a hold")
    func ids() {
        for group in ["", "actors-3-of-32"] {
            let id = WaitingWorkID(group: group, kind: .message, item: "812.1")
            #expect(WaitingWorkID(id.description) == id)
        }
        #expect(["8c1f02ab", "", "/", "a/b"].allSatisfy { WaitingWorkID($0) == nil })
    }

    @Test("A hold can be added with the kind that the list shows", arguments: HeldAdd.Kind.allCases)
    func kinds(kind: HeldAdd.Kind) {
        #expect(HeldAdd.Kind(argument: "\(kind.activity)") == kind)
    }

    @Test("It counts what it does not show, names silent groups, and ignores the timers that an older leader lists")
    func table() {
        func list(kind: String) -> ListAgendaResponse {
            ListAgendaResponse(items: [.init(id: "7.1", value: "v", problem: "held", kind: kind)], count: 3)
        }
        let table = WaitingWorkTable([
            .init(group: "new", list: list(kind: "message")), .init(group: "old", list: list(kind: "")),
            .init(group: "down", list: nil),
        ])
        #expect(table.text.contains("new/message/7.1") && !table.text.contains("old/"))
        #expect(table.text.hasSuffix("waiting: 3; --limit prints more\nno leader has said which work waits in down\n"))
        #expect(WaitingWorkTable([]).text.isEmpty)
    }
}
