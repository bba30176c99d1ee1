internal import RaftPlatform

/// What the Debian package brings to the key-value server, for another program: the user, and the unit of systemd.
enum ServiceUnit {
    static let path = "/etc/systemd/system/raft.service"

    /// - Throws: if a unit cannot run a program at this path.
    static func check(program: String) throws(Failure) {
        guard program.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "/-_.+".contains($0)) }),
            ServiceSandbox.fault(of: program, for: .reading) == nil
        else {
            throw Failure(
                .usage,
                "the service cannot run \"\(program)\"; give an absolute path of letters, digits and -_.+ outside /home, /root and /tmp, such as /usr/local/bin/Shop"
            )
        }
    }

    static func addUser() async throws(Failure) {
        guard FileOwner.service == nil else { return }
        let group = getgrnam("raft") == nil ? ["--user-group"] : ["--gid", "raft"]
        let options = ["--system", "--home-dir", "/var/lib/raft", "--no-create-home", "--shell", "/usr/sbin/nologin"]
        try await ChildProcess.run(
            "/usr/sbin/useradd", options + group + ["raft"], log: "/run/raft-useradd-\(getpid())")
    }

    /// The package's unit, which explains its lines, with another program. It restarts sooner and never gives up,
    /// because each trap in the program costs a restart.
    static func text(program: String) -> String {
        """
        [Unit]
        Description=\(program.split(separator: "/").last ?? "") (swift-raft)
        Wants=network-online.target
        After=network-online.target
        StartLimitIntervalSec=0

        [Service]
        Type=notify
        TimeoutStartSec=infinity
        User=raft
        Group=raft
        Environment=LIBDISPATCH_LOG=NO
        Environment=SWIFT_BACKTRACE=threads=crashed,registers=none,images=none
        EnvironmentFile=/etc/raft/raft.env
        EnvironmentFile=-/run/raft-first-start
        ExecStart=\(program) serve
        ExecStartPost=+/bin/rm -f /run/raft-first-start
        ExecReload=/bin/kill -HUP $MAINPID
        Restart=on-failure
        RestartSec=1
        RestartPreventExitStatus=2
        TimeoutStopSec=30
        LimitNOFILE=65536
        RuntimeDirectory=raft
        StateDirectory=raft
        StateDirectoryMode=0750
        NoNewPrivileges=yes
        PrivateTmp=yes
        ProtectHome=yes
        ProtectSystem=full
        ReadWritePaths=-/usr/local

        [Install]
        WantedBy=multi-user.target

        """
    }
}

extension Systemd {
    static var isRunning: Bool { access("/run/systemd/system", F_OK) == 0 }

    /// Runs `systemctl VERB raft.service`.
    static func control(_ verb: String) async throws(Failure) { try await run([verb, "raft.service"]) }

    /// Makes systemd read the units again.
    static func reload() async throws(Failure) { try await run(["daemon-reload"]) }

    private static func run(_ arguments: [String]) async throws(Failure) {
        let program = access("/usr/bin/systemctl", X_OK) == 0 ? "/usr/bin/systemctl" : "/bin/systemctl"
        try await ChildProcess.run(program, arguments, log: "/run/raft-systemctl-\(getpid())")
    }
}
