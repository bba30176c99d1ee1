import ArgumentParser
import Foundation
import TestSupport
import Testing

@testable import RaftCommand

@Suite("Answers to etcd's flags")
struct EtcdFlagsTests {
    private func hints(_ line: String, _ environment: [String: String] = [:]) -> [String] {
        let arguments = line.split(separator: " ").map(String.init)
        var message = ""
        do { _ = try RaftCommand.parseAsRoot(arguments) } catch { message = RaftCommand.message(for: error) }
        return EtcdFlags.hints(for: arguments, error: message) { environment[$0] }
    }

    @Test("All flags and variables of etcd are answered at once, however they are written")
    func server() {
        #expect(
            hints("serve --cert-file=a -key-file b --id name --experimental-enable-distributed-tracing") == [
                "etcd's --cert-file: use `--cert`", "etcd's --key-file: use `--key`",
                "etcd's --experimental-enable-distributed-tracing: use `--trace FILE`",
            ])
        #expect(hints("serve", ["ETCD_KEY_FILE": "b"]) == ["etcd's ETCD_KEY_FILE is ignored: use `--key`"])
        #expect(hints("--key-file b") == ["A node is started with `raft serve`.", "etcd's --key-file: use `--key`"])
    }

    @Test("An answer replaces the parser's guess")
    func guess() {
        let error = "Unknown option '--name'. Did you mean '--data'?\nUsage"
        #expect(EtcdFlags.adding(["use --id"], to: error) == "Unknown option '--name'\nUsage\nuse --id")
        #expect(EtcdFlags.adding([], to: error) == error)
    }

    @Test("A flag of etcdctl is answered only where it is unknown")
    func client() {
        #expect(hints("get a --write-out=json") == ["etcdctl's --write-out: use `--output json`"])
        #expect(hints("cert issue --name a --wrong", ["ETCD_NAME": "a"]) == [])
        #expect(hints("serve --cert a --wrong") == [])
    }

    @Test("Each answer names options that exist, and is in the manual")
    func truth() throws {
        func options(in text: String) -> Set<Substring> {
            Set(text.split { !$0.isLetter && $0 != "-" }.filter { $0.hasPrefix("--") })
        }
        let ours = options(in: ServeCommand<ServedNode>.helpMessage(columns: 1000))
        let page = Repository.file("docs/reference/etcd-flags.md")
        let lines = Set(try String(contentsOf: page, encoding: .utf8).split(separator: "\n"))
        for (names, advice) in EtcdFlags.server {
            #expect(options(in: advice).subtracting(ours) == [])
            #expect(ours.intersection(names.map { "--\($0)" }) == [])
            let isListed = lines.contains("| \(names.map { "`--\($0)`" }.joined(separator: ", ")) | \(advice) |")
            #expect(isListed, "\(names)")
        }
    }
}
