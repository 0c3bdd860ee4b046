"""Work on a ray cluster has the results of local work. Without the extra `scale` only its absence is tested."""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.workers import cluster
from tests import commands
from tests.ray_cluster import running
from tests.timing import TIMEOUT_S

TRACES = sorted(Path("traces").glob("*.ndjson"))[:6]
MAIN = "import sys; from kubeproof.conformance.cli import main; sys.exit(main())"
needs_ray = pytest.mark.skipif(find_spec("ray") is None, reason="needs the extra `scale`")


class Ray:
    """Runs kubeproof's commands with a cluster."""

    def __init__(self, address: str, variables: Any) -> None:
        self.address, self._variables = address, variables

    def run(self, *arguments: object) -> subprocess.CompletedProcess[str]:
        return self.python(MAIN, *arguments, "--ray", self.address)

    def python(self, program: str, *arguments: object) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-c", program, *map(str, arguments or [self.address])]
        return subprocess.run(command, env=self._variables, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)

    def results(self, *arguments: object) -> tuple[int, list[dict[str, Any]]]:
        done = self.run(*arguments, "--json")
        return done.returncode, [comparable(line) for line in done.stdout.splitlines()]


def comparable(line: str) -> dict[str, Any]:
    """A result without what differs between two runs on one machine."""
    result = json.loads(re.sub(r"(/kubeproof-\w+)+/", "/EVIDENCE/", line))
    for name in ("seconds", "run", "evidence", "counterexample", "replay", "local_step_seconds", "local_steps"):
        result.pop(name, None)
    return result


def local(*arguments: object) -> tuple[int, list[dict[str, Any]]]:
    done = commands.run([*map(str, arguments), "--json"])
    return done.returncode, [comparable(line) for line in done.stdout.splitlines()]


@pytest.fixture(scope="module")
def ray(compiled_search: None) -> Iterator[Ray]:  # noqa: ARG001
    with running(2) as (address, variables):
        yield Ray(address, variables)


def test_without_ray_the_extra_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster, "find_spec", lambda _: None)
    with pytest.raises(InvalidInput, match=r"^--ray: needs the extra `scale`"):
        cluster.Cluster("auto")


def test_a_worker_that_cannot_write_below_out_still_works(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    place = cluster.WorkerEnvironment(str(Path.cwd()), str(tmp_path / "file/out"), cluster.hash_program(cluster.SOURCES))
    result, files = cluster._TaskActor(lambda task: (make_evidence_folder() / "run").write_text(task), place).do("steps")
    assert (result, [*files.values()]) == (len("steps"), [b"steps"])
    assert not any(map(Path.exists, map(Path, files)))


def test_a_worker_gets_the_folder_that_is_current_at_its_start(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    client = Mock(cluster_resources=lambda: {"CPU": 1})
    monkeypatch.setattr(cluster, "connect", lambda _: client)
    pool = cluster.Cluster("auto")
    monkeypatch.chdir(tmp_path)
    pool.start(str, 0)
    _, environment = client.remote().options().remote.call_args.args
    assert tmp_path.samefile(environment.current)


@pytest.mark.long
@needs_ray
@pytest.mark.parametrize("address", ["127.0.0.1", "127.0.0.1:1", "127.0.0.1:99999", "local", ""])
def test_an_address_without_a_cluster(address: str) -> None:
    done = commands.run(["simulate", "raft", "--ray", address])
    assert (done.returncode, done.stdout, len(done.stderr.splitlines())) == (3, "", 1)
    assert done.stderr.startswith("Error: --ray: expected ")


@pytest.mark.long
@needs_ray
@pytest.mark.parametrize(
    "arguments",
    [
        ("simulate", "raft", "--seed", 3, "--seeds", 6, "--events", 500, "--bug", "vote_not_stored", "--faults", "crash"),
        ("check", *TRACES, "no such file"),
        ("prove", "backup", "--property", "revisions_never_repeat"),
        ("explore", "register", "register-two-servers"),
        ("explore", "election-fencing", "--set", "writes=2"),  # shared by all workers
        ("explore", "register-two-servers"),
        ("explore", "sweep", "--workload", "binding", "--faults", "cold_start", "--set", "moments=binding"),
    ],
)
def test_results_are_those_of_local_work(ray: Ray, arguments: tuple[object, ...]) -> None:
    assert ray.results(*arguments) == local(*arguments)


KILLING = """
import os, signal, sys
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.workers.cluster import Cluster

def kill_one(exploration):
    if exploration.statistics.depth == 3:
        [process] = [each for each in os.listdir("/proc") if each.isdecimal() and is_worker(each)][:1]
        os.kill(int(process), signal.SIGKILL)

def is_worker(process):
    try:
        return open(f"/proc/{process}/cmdline", "rb").read().startswith(b"ray::_MemberActor")
    except OSError:
        return False

result = explore("election-fencing", (), Limits(), How(cluster=Cluster(sys.argv[1]), progress=kill_one))
print(result.verdict, result.message)
"""


@pytest.mark.long
@needs_ray
@pytest.mark.skipif(not Path("/proc").is_dir(), reason="needs Linux")
def test_without_one_of_its_workers_a_search_is_unknown(ray: Ray) -> None:
    done = ray.python(KILLING)
    assert done.stdout.startswith("unknown a worker of the cluster was lost: "), done.stderr


@pytest.mark.long
@needs_ray
def test_the_run_of_a_violation_comes_back(ray: Ray) -> None:
    done = ray.run("simulate", "raft", "--seed", 4, "--events", 500, "--bug", "vote_not_stored", "--faults", "crash", "--json")
    run = json.loads(done.stdout)["run"]
    assert commands.run(["replay", run]).returncode == 0


@pytest.mark.long
@needs_ray
def test_the_run_of_a_remote_search_is_kept_below_out(ray: Ray, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text("system: register\nsize: {servers: 2}\nexpected: holds\n")
    done = ray.run("explore", tmp_path / "a.yaml", "register", "--out", tmp_path / "out", "--json")
    run = Path(json.loads(done.stdout.splitlines()[0])["counterexample"])
    assert run.is_file()
    assert run.is_relative_to(tmp_path / "out")


@pytest.mark.long
@needs_ray
def test_a_lost_task_is_repeated_once(ray: Ray, tmp_path: Path) -> None:
    """Task 3 ends its process each time, task 5 only the first time."""
    program = f"""
import os, pathlib, sys
from kubeproof.conformance.workers.cluster import Cluster
from kubeproof.conformance.workers.executor import WorkerLost

def work(task):
    mark = pathlib.Path({str(tmp_path)!r}, str(task))
    if task == 3 or task == 5 and not mark.exists():
        mark.touch()
        os._exit(1)
    return task

found = []
try:
    for result in Cluster(sys.argv[1]).map_unordered(work, range(8), lambda: None):
        found.append(result)
except WorkerLost as lost:
    print(sorted(found), lost)
"""
    done = ray.python(program)
    assert done.stdout.startswith("[0, 1, 2, 4, 5, 6, 7] worker "), done.stderr
