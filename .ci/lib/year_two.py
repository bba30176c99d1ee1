"""The second year of a cluster, or of a service of actors, for .ci/campaigns/drill.

An operator revokes an administrator, renews everything, replaces each machine, runs a drill on a clone of one, and restores
twice. Members have their own listener and authority, and all machines share one folder of backups. After every step, each
revoked key must be refused at each member and port, and no backup of production may be missing.

The wall clock begins 400 days ago, and jumps while the services run. Stolen keys outlast the campaign, so only a revocation
stops them.
"""
import contextlib, datetime, json, os, pathlib, re, shutil, socket, ssl
import machines
from cluster import Failed
from machines import Machine, manual, quoted, require, sh, shift_clock, step, until

DEPLOY, ACTORS = "Deploy the key-value server", "Deploy a service of actors"
RENEW = "Renew a certificate"
BACKUPS = "/srv/shared"
SETTINGS = f"--set RAFT_BACKUP={BACKUPS} --set RAFT_EVERY=10s --set RAFT_KEEP=1000 --set RAFT_AUDIT=/var/lib/raft/audit"
NAMES = {1: "a", 2: "b", 3: "c", 4: "d"}


def set_day(day): shift_clock(day - 400)


def address(n): return f"10.0.0.{n}:7001+10.0.0.{n}:7002"


def handshake(site, port, protocol, pair, seconds):
    """Returns the alert with which a member refuses a pair within that time, or None."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # This process has the real clock, by which the member's certificate may have expired.
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    tls.load_cert_chain(f"{pair}.pem", f"{pair}-key.pem")
    tls.set_alpn_protocols([protocol])
    try:
        with tls.wrap_socket(socket.create_connection((site.address, port), 30)) as connection:
            # In TLS 1.3 the verdict follows the handshake.
            connection.settimeout(seconds)
            with contextlib.suppress(TimeoutError): return None if connection.recv(1) else "a closed connection"
    except ssl.SSLError as error: return error.reason
    return None


def context(name, site, folder="prod", admin="admin-ops"):
    """Writes a context file with one endpoint, and returns the option for it."""
    def pair(stem): return {"certificate": f"{stem}.pem", "key": f"{stem}-key.pem"}
    pathlib.Path(f"{name}.json").write_text(json.dumps({
        "cluster": "prod", "endpoints": [f"{site.address}:7001"], "ca": "prod/ca.pem",
        "client": pair("prod/client-app"), "admin": pair(f"{folder}/{admin}")}))
    return f"{name}.json"


def generation(text):
    """The list of hosts that were never restored shows none."""
    return found[1] if (found := re.search(r"generation(?: id)? +([0-9a-f]+)\b", text)) else "0"


class Operator:
    def __init__(self, is_for_actors):
        self.is_for_actors, self.status = is_for_actors, "raft group list" if is_for_actors else "raft status"
        self.sites, self.total = {}, 0
        self.revoked = {"admin": [], "member": []}
        # The contents of each backup that must stay, and the generation that may add some.
        self.backups, self.generation, self.keeps_all = {}, None, True

    def run(self):
        os.mkdir("stolen")
        os.mkdir("shared")
        os.chmod("shared", 0o777)
        machines.binds.append(f"--bind={os.path.abspath('shared')}:{BACKUPS}")
        set_day(0)
        self.deploy()
        self.revoke_while_one_is_down()
        self.renew()
        self.replace_machines()
        self.practice()
        self.restore_twice()

    # The checks

    def count(self, context="prod"):
        """Adds one to the counter in a cluster, and returns its value."""
        if self.is_for_actors: return int(sh(f"RAFT_CONTEXT={context} Tally count tea").split()[1])
        return int(sh(f"""export RAFT_CONTEXT={context}
            old=$(raft get tea --timeout 60s) || [ $? = 3 ]
            raft put tea $((old + 1)) --timeout 60s >&2 && raft get tea --timeout 60s"""))

    def listed(self): return {path.name for path in pathlib.Path("shared").glob("*.snapshot")}

    def check_keys(self, site):
        doors = [(7001, "raft-admin/1", "admin"), (7101, "http/1.1", "admin"), (7002, "raft/1", "member")]
        if not self.is_for_actors: doors += [(7001, "h2", "admin"), (7001, "http/1.1", "admin")]
        for port, protocol, kind in doors:
            place = f"{site.address}:{port}, {protocol}"
            for pair in self.revoked[kind]:
                if "REVOKED" not in str(alert := handshake(site, port, protocol, pair, 20)):
                    raise Failed(f"{place}: {pair} gets {alert or 'in'}")
            valid = "prod/admin-ops" if kind == "admin" else f"prod/member-{2 if site.n == 1 else 1}"
            if alert := handshake(site, port, protocol, valid, 0.3): raise Failed(f"{place}: {valid} gets {alert}")
        for pair in self.revoked["admin"]:
            sh(f"set +e; raft cert reload --timeout 20s --context {context('thief', site, *pair.split('/'))}; [ $? = 6 ]")

    def check_backups(self):
        for name, contents in self.backups.items():
            path = pathlib.Path("shared", name)
            if not path.exists() or path.read_bytes() != contents: raise Failed(f"the backup {name} is gone or changed")
        for name in sorted(self.listed() - set(self.backups)) if self.keeps_all else []:
            if generation(sh(f"raft snapshot inspect shared/{name}")) != self.generation: raise Failed(f"{name} is not of production")
            self.backups[name] = pathlib.Path("shared", name).read_bytes()

    def await_backups(self, count):
        """Returns the last of so many further backups."""
        seen = self.listed()
        for _ in range(count):
            until("a further backup", lambda: bool(self.listed() - seen), seconds=300)
            new = self.listed() - seen
            seen |= new
        return max(new)

    def settle(self):
        for site in self.sites.values(): site.sh("raft health --timeout 5m")
        if self.is_for_actors:
            until("the groups", lambda: {(tuple(sorted(group["voters"])), group["problem"])
                                         for group in json.loads(sh("raft group list -o json"))["groups"]}, {(tuple(self.sites), None)}, 300)

    def check(self):
        for site in self.sites.values(): self.check_keys(site)
        self.settle()
        until("equal safeguards", lambda: re.findall(r".* differ: .*", sh(self.status)), [], 30)
        self.generation = self.generation or generation(sh(self.status))
        self.total += 1
        if (found := self.count()) != self.total: raise Failed(f"the counter is {found}, not {self.total}")
        self.check_backups()
        require(f"{sum(map(len, self.revoked.values()))} revoked keys are refused; {len(self.backups)} backups are there; the counter is {found}",
                generation(sh(self.status)) == self.generation)

    # The steps

    def begin(self, n, start):
        """Sets up a new machine with its bundle."""
        site = self.sites[n] = Machine(n)
        if self.is_for_actors: commands = manual("actors/operate-hosts", ACTORS, 2)
        else: commands = "\n".join(line for line in manual("server/run", DEPLOY, None).splitlines() if "root@10.0.0.1" in line)
        sh(machines.changed(commands, {"10.0.0.1": site.address, "a.bundle": f"{NAMES[n]}.bundle", "--bootstrap": start}))
        return site

    def deploy(self):
        step("day 0: deploy")
        line = manual("actors/operate-hosts", ACTORS, 1).strip() + " --set RAFT_METRICS=0.0.0.0:7101" if self.is_for_actors else manual("server/run", DEPLOY).strip()
        sh(machines.changed(line, {f"=10.0.0.{n}@": f"={address(n)}@" for n in (1, 2, 3)}) + " " + SETTINGS)
        sh("cd prod\n" + manual("operations/own-ca", "Set it up with bundles"))
        for name in "eve", "mallory": sh(f"cd prod && raft cert issue --cluster prod --role admin --name {name} --days 3650")
        sh("cp -p prod/admin-{eve,mallory}* stolen")
        for n in 1, 2, 3: self.begin(n, "--bootstrap")
        self.await_backups(1)
        self.check()
        for site in self.sites.values(): sh(f"raft cert reload --context {context('thief', site, 'stolen', 'admin-eve')}")

    def revoke(self, name, code=0):
        command = manual("operations/security", "Revoke a certificate", 0, {"client-app.pem": f"admin-{name}.pem"})
        sh(f"cd prod; set +e\n{command}[ $? = {code} ]")
        self.revoked["admin"].append(f"stolen/admin-{name}")

    def revoke_while_one_is_down(self):
        step("day 30: revoke an administrator while a machine is down")
        set_day(30)
        self.sites[3].lose()
        self.revoke("eve", code=4)
        self.sites[3].come_back()
        self.check()

    def renew(self):
        step("day 360: renew everything")
        set_day(360)
        require("the status warns the operator", "the administrator in the context file" in sh(f"{self.status} 2>&1"))
        sh(quoted("operations/security", RENEW, "raft bundle update --folder prod --renew"))
        for n, site in self.sites.items():
            site.receive(f"prod/{NAMES[n]}.bundle")
            site.sh(quoted("operations/security", RENEW, "raft bundle install a.bundle --replace", {"a.bundle": f"{NAMES[n]}.bundle"}))
        until("the warnings end", lambda: re.findall(r".*expire.*", sh(f"{self.status} 2>&1")), [], 30)
        self.check()
        step("day 400: the first certificates have expired")
        set_day(400)
        self.check()
        first, last = (datetime.date.fromisoformat(name[5:13]) for name in (min(self.backups), self.await_backups(2)))
        require(f"the members have made backups from {first} to {last}", (last - first).days >= 400)

    def replace_machines(self):
        for n in 1, 2:
            step(f"replace machine {n}, which is dead")
            self.sites[n].lose()
            remove = manual("operations/members", "Replace a dead member", 0, {"remove 2": f"remove {n} --timeout 60s"})
            add = manual("operations/members", "Replace a dead member", 2, {"add 2 10.0.0.2:7001": f"add {n} {address(n)}", "promote 2": f"promote {n}"})
            if not self.is_for_actors: sh(remove)
            self.check_keys(self.begin(n, "--join"))
            if not self.is_for_actors: sh(add)
            self.check()

        step("replace machine 3 by a further one, and revoke it")
        hints = sh(quoted("operations/members", "Add a member", "raft bundle add d=10.0.0.4@oslo --folder prod", {"10.0.0.4": address(4)}))
        self.check_keys(self.begin(4, "--join"))
        sh(hints.split("Then here: ")[1])
        self.sites[4].sh("raft health --timeout 5m")
        sh("cp -p prod/member-3* stolen")
        hints = sh(quoted("operations/members", "Remove a member", "raft bundle remove d --folder prod", {"remove d": "remove c"})).splitlines()
        # The manual says to repeat it. It refuses until every host has connected to the new one.
        until("machine 3 is retired", lambda: sh(hints[1].split(": ")[1] + " --timeout 5m") is not None, seconds=360)
        hint = sh(f"cd prod && {hints[2].split(': ')[1]} 2>&1")
        sh("cd prod && raft cert revoke --context . " + hint.split("repeat this command with ")[1].splitlines()[0])
        self.revoked["member"].append("stolen/member-3")
        # It runs on, as a machine that somebody else has taken.
        old = self.sites.pop(3)
        self.check()
        old.lose()
        # A revocation fails while a host that the others still know is silent.
        if self.is_for_actors: until("host 3 is forgotten", lambda: len(json.loads(sh("raft group list -o json"))["hosts"]), 3, 300)

        step("revoke an administrator, whom no installed bundle names")
        self.revoke("mallory")
        self.check()

    def restore(self, site, members, flags):
        """Returns the generation id."""
        site.receive("backup")
        return generation(site.sh(manual("operations/disaster", "From a backup", 0, {
            "1=10.0.0.1:7001": members, "--supersede": flags})))

    def practice(self):
        step("run drills on a clone of machine 1")
        shutil.copy(f"shared/{self.await_backups(2)}", "backup")
        self.saved = self.total
        self.sites[1].sh("systemctl stop raft")
        clone = Machine(9, clone_of=self.sites[1])
        self.sites[1].sh("systemctl start raft")
        # With these settings, a drill that made backups would soon remove those of production.
        clone.sh("sed -i 's/10.0.0.1:/10.0.0.9:/g; s/^RAFT_KEEP=.*/RAFT_KEEP=1/; s/^RAFT_EVERY=.*/RAFT_EVERY=1s/' /etc/raft/raft.env")

        def look(how):
            own = context("drill", clone)
            self.check_keys(clone)
            until("the drill says what it is", lambda: ", a drill" in sh(f"{self.status} --context {own}"))
            clone.sh("raft health --timeout 5m")
            require(f"the {how} drill has the data, and takes writes", [self.count(own) for _ in range(3)] == [self.saved + n for n in (1, 2, 3)])
            self.await_backups(2)
            self.check()

        if not self.is_for_actors:
            clone.sh(manual("operations/disaster", "From a survivor", 0, {"--into": f"--drill --address {address(9)} --into"}), input="prod\n")
            look("recovered")
        self.restore(clone, f"1={address(9)}", "--drill")
        look("restored")
        clone.lose()

    def restore_twice(self):
        members = ",".join(f"{n}={address(n)}" for n in self.sites)

        def restore(sites):
            for site in sites: site.sh("echo RAFT_KEEP=1 >> /etc/raft/raft.env")
            require("the members print one generation", len({self.restore(site, members, "--supersede") for site in sites}) == 1)
            self.settle()
            found = generation(sh(self.status))
            require("they begin a new one", found != self.generation)
            return found

        step("restore on the same machines")
        for site in self.sites.values(): site.sh(quoted("operations/disaster", "Fence the old cluster", "sudo systemctl disable --now raft", {"sudo ": ""}))
        self.check_backups()
        self.keeps_all, self.total = False, self.saved
        self.generation = restore(self.sites.values())
        self.check()
        self.await_backups(2)
        self.check()

        step("restore again, with a new machine, while a member of the first attempt runs")
        forgotten, first = self.sites[4], self.generation
        self.sites[1].lose()
        self.sites[2].sh("systemctl disable --now raft")
        second = restore([self.begin(1, ""), self.sites[2], forgotten])
        self.generation, self.total = second, self.saved
        self.check()
        self.await_backups(2)
        self.check()
        others = [sh(f"raft snapshot inspect shared/{name} || true") for name in self.listed() - set(self.backups)]
        require("the first attempt's backup is there too", any(first in text for text in others))
