"""Runs the manual's recipe on three members that have fronts."""

import shlex
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks.failover_recipe import extract_recipe, find_port_prefixes, run_in_shell
from benchmarks.replicated_bugs.journal import JOURNAL, read_journal

ROOT = Path(__file__).parents[2]


class Ports(NamedTuple):
    """Ports without their last digit, which is the number of a member."""

    front: int
    peer: int
    member: int


class Outcome(NamedTuple):
    """How the recipe has ended, how often the bug's trigger occurred, and how many responses the bug has changed."""

    code: int
    output: str
    triggers: int
    changes: int


def find_ports() -> Iterator[Ports]:
    """Yield free ports for one cluster after the other."""
    free = find_port_prefixes()
    return map(Ports, free, free, free)


def adapt_recipe(manual: str, bug: str, etcd: str, ports: Ports, *, loses_power: bool) -> str:
    """Return the manual's recipe with other ports, and with a front that shares each member's file of process ids."""
    front = f"PYTHONPATH={shlex.quote(str(ROOT))} {shlex.quote(sys.executable)} -m {__package__}.front"
    front += f" {bug} $1 {ports.front}$1 {ports.member}$1 {'--loses-power' if loses_power else ''}"
    changes = {
        "--listen-client-urls $client$1": f"--listen-client-urls http://127.0.0.1:{ports.member}$1",
        "\netcd ": f"\n{shlex.quote(etcd)} ",
        "echo $! > m$1.pid": f"etcd=$!\n{front} >> front$1.log 2>&1 &\necho $etcd $! > m$1.pid",
    }
    return extract_recipe(manual, ports.front, ports.peer, changes)


def run_recipe(recipe: str) -> Outcome:
    """Run a recipe in an empty folder."""
    with TemporaryDirectory() as name:
        folder = Path(name)
        (folder / JOURNAL).touch()
        code, output = run_in_shell(recipe, folder)
        counts = Counter(entry.kind for entry in read_journal(folder))
        output += "".join(path.read_text() for path in sorted(folder.glob("front?.log")))
    return Outcome(code, output, counts["triggered"], counts["changed"])
