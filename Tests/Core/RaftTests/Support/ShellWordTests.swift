import Raft
import Testing

@Suite("The words of a printed command")
struct ShellWordTests {
    @Test("A path is quoted only if a shell would split or expand it")
    func quoting() {
        #expect(ShellWord.quoted("raft-dev/context.json") == "raft-dev/context.json")
        #expect(ShellWord.quoted("my $HOME") == "'my $HOME'")
        #expect(ShellWord.quoted("ann's") == #"'ann'\''s'"#)
        #expect(ShellWord.quoted("") == "''")
    }
}
