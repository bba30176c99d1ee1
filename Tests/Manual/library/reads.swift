// with: README.md
import RaftRuntime

func read(node: RaftNode<Counter>) async throws {
    // block: let total
}
