import RaftActors

/// The hosts and clients of `.ci/campaigns/actors`. It is the first release, unless its first argument is `second`,
/// `buggy`, `bank` or `second-bank`.
@main
enum ActorCampaign {
    static func main() async {
        let arguments = Array(CommandLine.arguments.dropFirst())
        if arguments.first == "second" { await SecondRelease.main(Array(arguments.dropFirst())) }
        if arguments.first == "buggy" { await BuggyRelease.main(Array(arguments.dropFirst())) }
        if arguments.first == "bank" { await FirstBank.main(Array(arguments.dropFirst())) }
        if arguments.first == "second-bank" { await SecondBank.main(Array(arguments.dropFirst())) }
        await FirstRelease.main(arguments)
    }
}
