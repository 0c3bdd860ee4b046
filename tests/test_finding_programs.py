"""The programs that show bugs of etcd, jgroups-raft and kine without kubeproof do what their pages say."""

import os
import re
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.conformance.record.etcd import put_fixed_etcd_first
from tests.sampling import sample_first
from tests.timing import TIMEOUT_S

pytestmark = pytest.mark.xdist_group("processes")

FINDINGS = Path(__file__).parent.parent / "findings"
JARS = os.environ.get("JGROUPS_RAFT_JARS")
POSTGRES = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)


def run(*command: str | Path, folder: str | Path, user: str | None = None, **variables: str) -> str:
    done = subprocess.run(
        command, cwd=folder, user=user, env=os.environ | variables, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.long
@pytest.mark.skipif(not JARS or not shutil.which("java"), reason="needs java, and JGROUPS_RAFT_JARS")
def test_jgroups_raft_prints_what_its_page_shows(tmp_path: Path) -> None:
    page = (FINDINGS / "jgroups-raft.md").read_text()
    outputs = dict(re.findall(r"^```text (\S+)\n(.*?)^```$", page, re.MULTILINE | re.DOTALL))
    assert f"jgroups-raft.java {' '.join(outputs)}\n" in page
    assert run("java", "-cp", f"{JARS}/*", FINDINGS / "jgroups-raft.java", *outputs, folder=tmp_path) == "".join(outputs.values())


@pytest.fixture
def database() -> Iterator[str]:
    """Start a PostgreSQL that listens only on a socket in its own folder, and return its URL."""
    assert POSTGRES
    user = "postgres" if os.geteuid() == 0 else None  # It refuses to run as root.
    with tempfile.TemporaryDirectory() as folder:  # That user cannot reach tmp_path.
        if user:
            shutil.chown(folder, user)
        control = (POSTGRES.with_name("pg_ctl"), "--pgdata=data", "--log=log")
        run(POSTGRES, "--pgdata=data", "--username=postgres", "--no-sync", folder=folder, user=user)
        run(*control, f"--options=-h '' -k {folder}", "start", folder=folder, user=user)
        try:
            yield f"postgres://postgres@/kine?host={folder}"
        finally:
            run(*control, "--mode=immediate", "stop", folder=folder, user=user)


def find_free_block(size: int, start: int = 16443) -> int:
    """Return the first of some consecutive free ports, below those that the system hands out."""

    def is_free(port: int) -> bool:
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                return False
        return True

    return next(first for first in range(start, 32000, size) if all(map(is_free, range(first, first + size))))


@pytest.mark.long
@pytest.mark.skipif(
    not (POSTGRES and shutil.which("kine") and shutil.which("etcdctl")), reason="needs kine, etcdctl and PostgreSQL"
)
@pytest.mark.parametrize(
    ("arguments", "is_stale"), sample_first([("revision", True), ("list", True), ("list --watch-cache=false", False)])
)
def test_only_the_other_kine_is_stale(arguments: str, is_stale: bool, database: str, tmp_path: Path) -> None:
    if arguments != "revision" and not shutil.which("kube-apiserver"):
        pytest.skip("no kube-apiserver is installed")
    port = str(find_free_block(4))
    output = run("bash", FINDINGS / "kine-two-servers.sh", database, *arguments.split(), folder=tmp_path, PORT=port)
    _, at_writer, at_other = map(int, re.findall(r"\d+", output))
    assert (at_writer, at_other > 0) == (0, is_stale)


@pytest.mark.long
@pytest.mark.skipif(not (shutil.which("etcd") and shutil.which("curl")), reason="needs etcd and curl")
def test_the_script_about_a_paused_leader_reports_its_try_and_leaves_nothing(tmp_path: Path) -> None:
    """The bug is a race, so one try can have any outcome."""
    port = str(find_free_block(7, start=18443))
    output = run("sh", FINDINGS / "etcd-deposed-leader-revokes.sh", folder=tmp_path, PORT=port, TRIES="1", TMPDIR=str(tmp_path))
    assert re.fullmatch(r"lease 1: (kept|revoked .*|undecided, .*)\n", output)
    assert not [*tmp_path.iterdir()]


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("curl"), reason="needs curl")
def test_the_script_about_an_older_snapshot_reports_its_try_and_leaves_nothing(tmp_path: Path) -> None:
    """The bug is a race of 3.7, so one try can have either outcome."""
    variables = put_fixed_etcd_first({"PATH": os.environ["PATH"]}, tmp_path / "bin")
    variables |= {"PORT": str(find_free_block(7, start=19443)), "TRIES": "1", "TMPDIR": str(tmp_path)}
    output = run("sh", FINDINGS / "etcd-older-snapshot-last.sh", folder=tmp_path, **variables)
    assert re.fullmatch(r"try 1: m\d has started again\n", output) or "slice bounds out of range" in output
    assert [path.name for path in tmp_path.iterdir()] == ["bin"]
