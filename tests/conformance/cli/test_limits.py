"""Limits on the size of inputs (docs/command-line.md): beyond them a clear rejection without much time or memory.

Below them both grow no faster than the input.
"""

import json
import os
import resource
import subprocess
import sys
from collections.abc import Callable, Iterable
from multiprocessing.connection import Connection
from pathlib import Path

import psutil
import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.commands.configuration import read_project
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.report.history import read_history
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.schedule.placement import place
from kubeproof.conformance.systems.raft.interaction import run_file
from tests import commands
from tests.conformance.check.test_mutations import RECORDINGS, SCENARIO, sample

ROOT = Path(__file__).parents[3]
MIB = 1 << 20
EVENT = '{"type":"ADDED","object":{"kind":"Pod","metadata":{"name":"a","uid":"u","resourceVersion":"7"},"x":%s}}\n'


def checked(path: str) -> str:
    return check_file(path, None, Limits()).message


def rejected(read: Callable[[str], object]) -> Callable[[str], str]:
    def message(path: str) -> str:
        try:
            read(path)
        except InvalidInput as error:
            return str(error)
        return ""

    return message


placed = rejected(lambda path: place([path], "default/a", None, Limits(), None))
PROJECT = "[tool.kubeproof]\n"
SIZES = [
    ("watch.ndjson", EVENT, '"{}"', 8 * MIB, checked),
    ("scenario.yaml", "system: register\nexpected: holds\nsize: {servers: 1}\n# %s\n", "{}", MIB, rejected(load)),
    ("pyproject.toml", f"{PROJECT}# %s\n", "{}", MIB, rejected(lambda path: read_project(Path(path).parent))),
    ("config", "# %s\n{}", "{}", 4 * MIB, rejected(read_kubeconfig)),
    (
        "campaign.txt",
        "# %s\nadd-nodes 1 voters=(1) index=3\n----\n",
        "{}",
        4 * MIB,
        lambda path: run_file(path, Limits()).message,
    ),
]


@pytest.mark.parametrize(("name", "text", "value", "limit", "message"), SIZES, ids=[name for name, *_ in SIZES])
def test_sizes(tmp_path: Path, name: str, text: str, value: str, limit: int, message: Callable[[str], str]) -> None:
    path = tmp_path / name
    for share, is_too_large in ((0.9, False), (1.1, True)):
        path.write_text(text % value.format("x" * int(share * limit)))
        assert ("at most" in message(str(path))) is is_too_large


def checked_folder(path: str) -> str:
    """The file alone in a folder, as servers of Kubernetes leave their logs."""
    folder = Path(path).with_name("logs")
    folder.mkdir()
    Path(path).rename(folder / "audit.log")
    return checked(str(folder))


TUTORIAL = ROOT / "docs/examples"
CLUSTER, POD = str(TUTORIAL / "cluster.yaml"), str(TUTORIAL / "web.yaml")
RUN = sample(ROOT / "traces/good-plain.ndjson")
READERS: dict[str, tuple[bytes, Callable[[str], str]]] = {
    **{source.name: (sample(source), checked) for source in RECORDINGS if source.is_dir() and source.name != "answers"},
    "answers": (b'{"meta":{"server":"3.6.14","operations":1}}\n', checked),
    "jepsen log": (b"INFO  jepsen.util - 1\t:invoke\t:read\tnil\n", checked),
    "jepsen history": (b"{:process 1, :type :invoke, :f :read, :value nil}\n", checked),
    "storage": (b'{"format":"kubernetes-answers","version":1,"of":"storage"}\n', checked),
    "run": (RUN, checked),
    "replayed run": (RUN, lambda path: replay(path, Limits()).message),
    "shown run": (RUN, rejected(read_history)),
    "folder": ((EVENT % 1).encode(), checked_folder),
    "cluster": (b'{"kind":"List","items":[\n', placed),
    "pod": (Path(POD).read_bytes(), rejected(lambda path: place([CLUSTER], path, None, Limits(), None))),
    "scheduler": (b"kind: KubeSchedulerConfiguration\n", rejected(lambda path: place([CLUSTER], POD, path, Limits(), None))),
    "scenario": (SCENARIO, rejected(load)),
    "pyproject.toml": (PROJECT.encode(), rejected(lambda path: read_project(Path(path).parent))),
    "kubeconfig": (b"clusters: []\n", rejected(read_kubeconfig)),
    "campaign": (sample(ROOT / "conformance/systems/raft/interaction/testdata"), lambda path: run_file(path, Limits()).message),
}
"""The beginning of a good file for each reader of outside input."""


def read_with_little_memory(folder: str, sender: Connection) -> None:
    """Send the message of each reader about a file of 8 GiB that begins well. The process gets 256 MiB at most."""
    pages = int(Path("/proc/self/statm").read_text().split()[0])
    resource.setrlimit(resource.RLIMIT_AS, 2 * (pages * resource.getpagesize() + 256 * MIB,))
    for name, (beginning, read) in READERS.items():
        path = Path(folder, name)
        path.write_bytes(beginning)
        os.truncate(path, 8 << 30)  # without taking any space
        before = psutil.Process().io_counters().read_chars
        sender.send((name, read(str(path)), psutil.Process().io_counters().read_chars - before))
    sender.close()


def test_much_too_large_files_are_neither_read_nor_held_in_memory(tmp_path: Path) -> None:
    receiver, sender = commands.FORKS.Pipe(duplex=False)
    process = commands.FORKS.Process(target=read_with_little_memory, args=(str(tmp_path), sender))
    process.start()
    sender.close()
    for expected in READERS:
        name, message, bytes_read = receiver.recv()
        assert (name, "at most" in message, bytes_read < 512 * MIB) == (expected, True, True), message
    process.join()
    assert process.exitcode == 0


DEPTHS = [
    ("watch.ndjson", EVENT % 1 + EVENT, checked),
    ("cluster.json", '{"kind":"Pod","apiVersion":"v1","metadata":{"name":"a","namespace":"default"},"x":%s}', placed),
    ("scenario.yaml", "system: %s\n", rejected(load)),
    ("config", "clusters: %s\n", rejected(read_kubeconfig)),
    ("pyproject.toml", f"{PROJECT}check = %s\n", rejected(lambda path: read_project(Path(path).parent))),
]


@pytest.mark.parametrize(("name", "text", "message"), DEPTHS, ids=[name for name, *_ in DEPTHS])
def test_values_inside_each_other(tmp_path: Path, name: str, text: str, message: Callable[[str], str]) -> None:
    path = tmp_path / name
    for depth, is_too_deep in ((100, False), (500_000, True)):
        path.write_text(text % ("[" * depth + "]" * depth))
        assert any(word in message(str(path)) for word in ("deep", "nesting")) is is_too_deep


# ---- growth


def events(count: int) -> Iterable[str]:
    """A watch of pods that come and go."""
    for number in range(1, count + 1):
        metadata = {"name": f"web-{number // 3}", "namespace": "shop", "uid": f"u{number // 3}", "resourceVersion": str(number)}
        yield json.dumps({"type": ("ADDED", "MODIFIED", "DELETED")[number % 3], "object": {"kind": "Pod", "metadata": metadata}})


def operations(count: int) -> Iterable[str]:
    """A register that two processes write and read."""
    for number in range(count // 4):
        yield f"{{:process 0, :type :invoke, :f :write, :value {number}}}"
        yield "{:process 1, :type :invoke, :f :read, :value nil}"
        yield f"{{:process 0, :type :ok, :f :write, :value {number}}}"
        yield f"{{:process 1, :type :ok, :f :read, :value {number}}}"


def objects(count: int) -> Iterable[str]:
    """Nodes, and pods on them."""
    for number in range(count):
        metadata = {"name": f"n{number}", "namespace": "default"}
        spec = {"containers": [{"name": "c", "image": "app"}], "nodeName": f"n{number % 100}"}
        yield json.dumps(
            {"kind": "Node", "apiVersion": "v1", "metadata": {"name": f"n{number}"}}
            if number < 100
            else {"kind": "Pod", "apiVersion": "v1", "metadata": metadata, "spec": spec}
        )


GROWING = {
    "events": (events, 10_000, ("check",)),
    "operations": (operations, 10_000, ("check",)),
    "objects": (objects, 2_000, ("schedule", "--pod", "default/n101", "--cluster")),
}


def used(*arguments: str) -> tuple[float, int]:
    """The processor time and the memory of a command."""
    child = subprocess.Popen([sys.executable, "-m", "kubeproof", *arguments], stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(child.pid, 0)
    child.returncode = os.waitstatus_to_exitcode(status)
    assert child.returncode in (0, 1)
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss


@pytest.mark.slow
@pytest.mark.parametrize("name", GROWING)
def test_ten_times_the_size_takes_ten_times_as_much(tmp_path: Path, name: str) -> None:
    lines, count, arguments = GROWING[name]
    seen = []
    for size in (1, count, 10 * count):
        (tmp_path / str(size)).write_text("\n".join(lines(max(size, 104))) + "\n")
        seen.append(used(*arguments, str(tmp_path / str(size))))
    (start_s, start_kb), (once_s, once_kb), (ten_s, ten_kb) = seen
    assert ten_s - start_s < 13 * max(once_s - start_s, 0.3)
    assert ten_kb - start_kb < 13 * max(once_kb - start_kb, 10_000)
