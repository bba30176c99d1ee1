import Foundation
import TestSupport
import Testing

@Suite("Undoing a mistake", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct UndoTests {
    @Test("A deleted prefix comes back from the history or a compressed backup, and newer values stay")
    func prefix() async throws {
        let cluster = try await DevCluster(["--nodes", "1"])
        let ending = try await RaftProgram.shell(
            #"""
            set -e
            raft() { "$RAFT" "$@"; }
            number() { grep -o '[0-9][0-9]*' | head -n 1; }
            live=$(raft lease grant 1h | number) ended=$(raft lease grant 1h | number)
            {
                for key in app/gone app/newer other; do raft put $key old; done
                raft put app/live old --lease $live
                raft put app/ended old --lease $ended
                raft kv export > current
                before=$(($(raft delete "" --prefix | number) - 1))
                raft put app/newer new
                raft lease revoke $ended
                raft snapshot save - | gzip > backup.gz
                raft snapshot restore --drill backup.gz --id 1 --cluster new --data new --members 1=127.0.0.1:9
                raft snapshot inspect backup.gz -o json | grep '"date":"2'
            } > log
            raft kv export --revision $before > keys
            cmp current keys
            cat backup.gz | env -u RAFT_CONTEXT "$RAFT" kv export --backup - --revision $before | cmp - keys
            raft kv import - --prefix app/live < keys 2> log || echo "code $?"
            raft kv import - --prefix app/ --if-absent --keep-leases < keys 2>&1
            raft range | awk 'NR > 1 { print $1, $3 }'
            raft lease revoke $live > log
            raft range --count
            head -c -4 backup.gz | raft kv export --backup - || echo "code $?"
            """#, environment: ["RAFT_CONTEXT": cluster.context], in: cluster.directory.path)
        let expected = """
            code 1
            imported 2 keys; left out 1 that exist; left out 1 whose lease has ended
            app/gone old
            app/live old
            app/newer new
            2
            code 1

            """
        #expect(ending.text == expected, "\(ending.errors)")
        #expect(ending.errors.contains("standard input is compressed, and cannot be unpacked"))
    }
}
