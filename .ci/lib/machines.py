"""The machines of .ci/campaigns/drill, their clock, and the commands of the manual that are pasted into them."""
import glob, http.client, os, pathlib, re, struct, subprocess, textwrap, time
import cluster
from cluster import Failed

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
SSH = """ssh() {
    local command=${*:2} # The machines reach no mirror, and their lists of packages are fresh.
    nsenter -a -t "$(cat "${1#root@}.pid")" env -i -C /root HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin $CLOCK \\
        bash -eo pipefail -c "${command/apt-get update && /}"
}
[ -z "$OWN_CLOCK" ] || export $OWN_CLOCK
"""
# The Debian of all machines, and the options of systemd-nspawn that share folders with them.
system, binds = "", []
running = []


def start(name: str, command: str) -> subprocess.Popen[bytes]: return cluster.spawn(name, "bash", "-ec", command)


def sh(script, *arguments, input=""):
    return cluster.run("bash", "-eo", "pipefail", "-c", SSH + script, "drill", *arguments, input=input, timeout=900)


def until(what, look, wanted=True, seconds=150):
    def holds() -> bool:
        if (found := look()) != wanted: raise Failed(f"{found}, not {wanted}")
        return True
    cluster.until(what, holds, seconds, 1, (Failed, OSError, http.client.HTTPException))


def require(what, holds):
    if not holds: raise Failed(what)
    print(f"  {what}", flush=True)


def step(title): print(f"{time.strftime('%T')} {title}", flush=True)


def section(page, heading): return (REPOSITORY / f"docs/{page}.md").read_text().split(f"# {heading}\n")[1].split("\n## ")[0]


def changed(text, changes):
    for old, new in changes.items():
        if old not in text: raise Failed(f"the manual has no {old} in: {text}")
        text = text.replace(old, new)
    return text


def manual(page, heading, number=0, changes={}):
    """Returns a code block of the manual, or with None all of the section, with the changes that a reader would make."""
    blocks = [textwrap.dedent(block) for block in re.findall(r"^ *```\w+\n(.*?)^ *```", section(page, heading), re.M | re.S)]
    return changed("".join(blocks) if number is None else blocks[number], changes)


def quoted(page, heading, command, changes={}):
    """The same for a command in a sentence or a table."""
    if f"`{command}`" not in section(page, heading): raise Failed(f"{page}.md, {heading}: there is no `{command}`")
    return changed(command, changes)


def shift_clock(days):
    """Shifts the wall clock of the services, of `ssh` and of `sh`. Call it once before the first machine begins."""
    is_first = "CLOCK" not in os.environ
    if is_first: sh('mkdir clock && touch clock/shift && clang -O -shared -fPIC "$1" -o clock/clock.so', REPOSITORY / ".ci/lib/shifted-clock.c")
    with open("clock/shift", "r+b") as file: file.write(struct.pack("q", days * 86400))
    if is_first: binds.append(f"--bind-ro={os.path.abspath('clock')}:/clock")
    for name, folder in ("CLOCK", "/clock"), ("OWN_CLOCK", os.path.abspath("clock")):
        os.environ[name] = f"LD_PRELOAD={folder}/clock.so SHIFTED_CLOCK={folder}/shift"


def control_groups(folder):
    """Each systemd tracks its services in a group of its own, below that of this process."""
    own = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    mounts = {"/sys/fs/cgroup": "", "/sys/fs/cgroup/unified": "", "/sys/fs/cgroup/systemd": "name=systemd"}
    return [f"{mount}{own[name]}/{os.path.basename(folder)}" for mount, name in mounts.items() if os.path.exists(mount + "/cgroup.procs")]


class Machine:
    def __init__(self, n, clone_of=None):
        """A clone has the disk of another machine, whose service must be stopped. Its own stays disabled."""
        self.n, self.address, self.boots = n, f"10.0.0.{n}", 0
        self.name = f"site{n}" + "r" * len(glob.glob(f"site{n}/") + glob.glob(f"site{n}r*/"))
        if clone_of: sh("mkdir $1 && cp -a $2/upper $1 && rm $1/upper/etc/systemd/system/*.wants/raft.service", self.name, clone_of.name)
        # A replacement has the same hardware address, which the others have cached.
        sh(f"""mkdir -p $1/{{upper,work,root}}
            mount -t overlay overlay -o lowerdir="$2",upperdir=$1/upper,workdir=$1/work $1/root
            ip netns add $1 && ip link add $1 up master sites type veth peer name eth0 address 02:00:00:00:00:{n:02} netns $1
            ip -n $1 address add {self.address}/24 dev eth0 && ip -n $1 link set eth0 up && ip -n $1 link set lo up""", self.name, system)
        if "CLOCK" in os.environ:
            folder = pathlib.Path(self.name, "root/etc/systemd/system/raft.service.d")
            folder.mkdir(exist_ok=True)
            (folder / "clock.conf").write_text(f"[Service]\nEnvironment={os.environ['CLOCK']}\n")
        self.boot()

    def boot(self):
        self.boots += 1
        groups = " ".join(f"{group}/{self.name}-{self.boots}" for group in control_groups(os.getcwd()))
        self.container = start(self.name, f"""
            for group in {groups}; do mkdir -p $group && echo $$ > $group/cgroup.procs; done
            exec systemd-nspawn --boot -D {self.name}/root -M {self.name} --register=no --keep-unit --link-journal=no \
                --resolv-conf=off --network-namespace-path=/run/netns/{self.name} {' '.join(binds)}""")

        def has_booted():
            sh(f"pgrep -x -P {self.container.pid} systemd > {self.address}.pid")
            return self.sh("systemctl is-active multi-user.target") == "active\n"
        until(f"{self.name} boots", has_booted, seconds=60)
        running.append(self)

    def lose(self):
        sh(f"ip link set {self.name} down && kill -9 $(cat {self.address}.pid) && rm {self.address}.pid")
        self.container.wait()
        running.remove(self)

    def come_back(self):
        sh(f"ip link set {self.name} up")
        self.boot()

    def sh(self, script, input=""): return sh('ssh "$@"', self.address, script, input=input)

    def receive(self, *files):
        for file in files: sh('ssh $1 "umask 077 && cat > ${2##*/}" < $2', self.address, file)
