import Foundation
import TestSupport
import Testing

/// Uses the program in shell scripts: with pipes, signals and arguments that are not valid text.
@Suite("The program in a shell", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct ShellTests {
    private func shell(_ cluster: DevCluster, _ script: String) async throws -> RaftProgram.Ending {
        try await RaftProgram.shell(
            script, environment: ["RAFT_CONTEXT": cluster.context], in: cluster.directory.path)
    }

    @Test("Arguments that are not valid text and negative numbers arrive unchanged")
    func bytes() async throws {
        let cluster = try await DevCluster(["--nodes", "1"])
        let ending = try await shell(
            cluster,
            #"""
            e=$(printf '\351') a=$(printf '\350')
            "$RAFT" put "$e" "$a" > code && "$RAFT" get "$e" | od -An -tx1 | tr -d ' \n'
            "$RAFT" cas "$e" "$e" --expect "$a" > code && "$RAFT" get "$e" | od -An -tx1
            "$RAFT" put balance -5 > code && "$RAFT" get balance
            """#)
        #expect(ending.text == "e8 e9\n-5", "\(ending.errors)")
    }

    @Test("An argument that is no key or value is refused unless it is UTF-8, because two names could become one")
    func names() async throws {
        let directory = try TemporaryDirectory()
        let commands = [
            #""$RAFT" cert issue --cluster c --role client --name "$name""#,
            #""$ACTORS" actor send counter "$name" increment"#,
        ]
        for command in commands {
            let ending = try await RaftProgram.shell(
                #"name=$(printf 'M\374ller'); "# + command,
                environment: ["ACTORS": RaftProgram.path(of: "CounterExample")], in: directory.path)
            #expect(ending.code == 2 && ending.errors.contains(#"M\xfcller is not UTF-8"#), "\(ending.errors)")
        }
    }

    @Test("The command that bundle create prints names a folder with a space as one word")
    func printedCommand() async throws {
        let directory = try TemporaryDirectory()
        let ending = try await RaftProgram.shell(
            #""$RAFT" bundle create --cluster c --folder 'my cluster' a=a.example"#, in: directory.path)
        #expect(ending.text.contains("--context 'my cluster'"), "\(ending.errors)")
    }

    @Test("A command that only reads ends when its output is closed, even if it has nothing to print")
    func readers() async throws {
        let cluster = try await DevCluster(["--nodes", "1"])
        let ending = try await shell(
            cluster,
            #"""
            "$RAFT" put a 1 > revision
            ("$RAFT" watch a --from 1; echo "code $?" >&2) | head -n 1
            ("$RAFT" kv export; echo "code $?" >&2) | true
            """#)
        #expect(ending.text.hasSuffix(" set a 1\n"), "\(ending.text)")
        #expect(["code 0\ncode 0\n", "code 0\nexported 1 keys\ncode 0\n"].contains(ending.errorsWithoutWaiting))
    }

    @Test("A command that times out while connecting exits with its code and is never killed by a signal")
    func shortTimeouts() async throws {
        let cluster = try await DevCluster(["--nodes", "1"])
        let ending = try await shell(
            cluster,
            #"""
            for i in 1 2 3 4 5 6; do for t in 1 2 4 6 8 12 16 24; do
                "$RAFT" put k v --timeout ${t}ms > out 2> errors; code=$?
                [ $code -le 5 ] || echo "code $code"
            done; done
            """#)
        #expect(ending.text.isEmpty, "\(ending.text)")
    }

    @Test("A backup can be written to a pipe and restored from one")
    func backup() async throws {
        let cluster = try await DevCluster(["--nodes", "1"])
        let ending = try await shell(
            cluster,
            #"""
            "$RAFT" put a 1 > revision
            "$RAFT" snapshot save - | gzip > backup.gz
            gunzip < backup.gz > backup
            restore() { "$RAFT" snapshot restore --drill "$1" --id 1 --cluster new --data "$2" --members 1=127.0.0.1:9; }
            restore backup one && gunzip < backup.gz | restore - two && restore - three < backup
            "$RAFT" bench put --total 5 --clients 1 --history - > history; wc -l < history
            ls -a | grep -e '^-$' -e standard-input
            """#)
        #expect(ending.text.matches(of: /restored in/).count == 3, "\(ending.errors)")
        #expect(ending.text.hasSuffix("\n5\n"), "a file named - or a leftover file: \(ending.text)")
        #expect(ending.errors.contains("to standard output"))
    }
}
