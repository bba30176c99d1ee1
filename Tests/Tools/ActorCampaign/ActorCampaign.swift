import RaftActors

/// The hosts and clients of `.ci/campaigns/actors`. It is the first release, unless its first argument is `second`
/// or `buggy`.
@main
enum ActorCampaign {
    static func main() async {
        let arguments = Array(CommandLine.arguments.dropFirst())
        if arguments.first == "second" { await SecondRelease.main(Array(arguments.dropFirst())) }
        if arguments.first == "buggy" { await BuggyRelease.main(Array(arguments.dropFirst())) }
        await FirstRelease.main(arguments)
    }
}
