"""Records scripted Runs of etcd for the specifications and their tests: `python -m tools.etcd_runs ETCD ETCDUTL [NAME...]`.

ETCDUTL must know --bump-revision, as that of 3.6 does.
"""

import gzip
import io
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.conformance.record.etcd.client import JSON
from kubeproof.conformance.record.etcd.log import Log
from kubeproof.conformance.record.etcd.server import Member, make_etcd_environment, run_etcd_cluster
from kubeproof.conformance.run.run import Header, RunWriter
from kubeproof.conformance.systems.etcd.recording import classify_outcome

ACCEPTED = FOLDER / "etcd"
REJECTED = Path(__file__).parents[1] / "tests/conformance/systems/etcd/restores"
ALL_KEYS = {"key": "\0", "range_end": "\0"}
QUIET_S = 1.0
LIMIT_S = 60


class Script:
    """One client of one member. Each method writes its events."""

    def __init__(self, member: Member, etcdutl: str, log: Log) -> None:
        self._member = member
        self._etcdutl = etcdutl
        self._log = log
        self._backup = member.folder / "backup.db"

    def ask(self, op: str, **req: object) -> None:
        self._log.write("invoke", "client-0", member=self._member.name, op=op, req=req)
        with self._member.connect() as client:
            self._log.write("return", "client-0", **classify_outcome(client.ask(op, req)))

    def put(self, *values: str) -> None:
        for value in values:
            self.ask("Put", key="a", value=value)

    def lock(self, lease: int) -> None:
        absent = {"target": "CREATE", "key": "lock", "create_revision": 0}
        self.ask("Txn", compare=[absent], success=[{"request_put": {"key": "lock", "lease": lease}}])

    @contextmanager
    def watch(self, revision: int) -> Iterator[None]:
        """Watch all keys. The responses are written at the end."""
        req: JSON = {"create_request": {**ALL_KEYS, "start_revision": revision}}
        with self._member.connect() as client, client.watch() as stream:
            self._log.write("watch_request", "watcher-0", member=self._member.name, req=req)
            stream.send(req)
            self._log.write("watch_response", "watcher-0", resp=stream.receive(LIMIT_S))
            yield
            while (response := stream.receive(QUIET_S)) is not None:
                self._log.write("watch_response", "watcher-0", resp=response)

    def crash(self) -> None:
        self._member.kill()
        self._log.write("crash", self._member.name)

    def start(self) -> None:
        self._log.write("start", self._member.name)
        self._member.start()
        self._member.wait_until_healthy()

    def save(self) -> None:
        """Copy the database of the stopped member, which etcdutl takes like a snapshot without a hash."""
        self._member.stop()
        self._log.write("stop", self._member.name)
        shutil.copy(self._member.folder / self._member.name / "member/snap/db", self._backup)
        self._log.write("save", self._member.name)
        self.start()

    def restore(self, bump: int) -> None:
        self.crash()
        member = self._member
        options = dict(argument.split("=", 1) for argument in member.arguments[1:])
        options["--data-dir"] += "-restored"
        kept = ("--data-dir", "--name", "--initial-cluster", "--initial-advertise-peer-urls")
        command = [self._etcdutl, "snapshot", "restore", str(self._backup), "--skip-hash-check"]
        command += [f"{name}={options[name]}" for name in kept]
        command += [f"--bump-revision={bump}", "--mark-compacted"] if bump else []
        subprocess.run(command, env=make_etcd_environment(), check=True, capture_output=True, timeout=LIMIT_S)
        member.arguments = (member.arguments[0], *map("=".join, options.items()))
        self._log.write("restore", member.name)
        self.start()


def lose_writes(script: Script, bump: int) -> None:
    """An informer observes the revisions 4 to 6, which a restore loses. It resumes its watch, and then lists again."""
    script.ask("Range", **ALL_KEYS)
    with script.watch(2):
        script.put("2", "3")
    script.ask("Compact", revision=3)
    script.save()
    script.put("lost 4", "lost 5")
    with script.watch(4):
        script.put("lost 6")
    script.restore(bump)
    script.put("new")
    with script.watch(7):
        pass
    script.ask("Range", **ALL_KEYS)
    with script.watch(3 + bump + 2):
        script.put("newer")


def pass_lock(script: Script) -> None:
    """A lock stays with its lease during a restart, and is free after its revocation."""
    for lease in (1, 2):
        script.ask("LeaseGrant", ID=lease, TTL=100_000)
    script.lock(1)
    script.crash()
    script.start()
    script.ask("LeaseKeepAlive", ID=1)
    script.lock(2)
    script.ask("LeaseRevoke", ID=1)
    script.lock(2)


SCRIPTS: Mapping[Path, Callable[[Script], None]] = {
    ACCEPTED / "restore": partial(lose_writes, bump=1_000_000_000),
    REJECTED / "restore-small-bump": partial(lose_writes, bump=4),
    REJECTED / "restore-without-bump": partial(lose_writes, bump=0),
    ACCEPTED / "lock": pass_lock,
}


def main() -> None:
    """Write a file for each script that is named, or for all."""
    etcd, etcdutl, *names = sys.argv[1:]
    for path, run_script in SCRIPTS.items():
        if names and path.name not in names:
            continue
        text = io.BytesIO()
        with run_etcd_cluster(etcd) as cluster:
            log = Log(RunWriter(text, Header(system="etcd", source="tools/etcd_runs.py", options={"server": cluster.version})))
            log.write("start", cluster.members[0].name)
            run_script(Script(cluster.members[0], etcdutl, log))
        path.with_suffix(".ndjson.gz").write_bytes(gzip.compress(text.getvalue(), mtime=0))


if __name__ == "__main__":
    main()
