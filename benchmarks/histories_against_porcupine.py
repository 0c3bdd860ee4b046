"""Compares the speed of our checker of linearizability with porcupine's, on the histories in porcupine's own benchmarks.

    python -m benchmarks.histories_against_porcupine

It needs Go, which downloads the module github.com/anishathalye/porcupine. That module has the histories, of Jepsen's test of
etcd and of a key-value store. It also has porcupine's models for them, and the expected verdicts, which both checkers must give.

Times are processor seconds for one round over all histories, without reading them. Go's benchmarks report the time by the clock,
so porcupine's process runs twice with different numbers of rounds, and the difference of the processor times counts.

The work differs slightly: kubeproof omits a compare-and-swap that Jepsen reports as failed, while porcupine's model checks that
its comparison was false.
"""

import argparse
import json
import re
import resource
import shutil
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks.provenance import print_provenance
from kubeproof.conformance.histories.frontier import OutOfSteps, search
from kubeproof.conformance.histories.history import History, partition_history
from kubeproof.conformance.histories.judge import FIRST_STEPS
from kubeproof.conformance.histories.model import Model
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.jepsen.entries import choose_model, pair_operations, read_edn_entries, read_log_entries

MODULE = "github.com/anishathalye/porcupine@v1.3.1"
ROUNDS = 10
BASE_ROUNDS = 2
"""Go first calls a benchmark for one round, and again only if more are requested. Each call reads the history."""


class Workload(NamedTuple):
    """Histories in porcupine's module."""

    title: str
    benchmarks: str
    """A regular expression for the names of their benchmarks."""
    call: str
    """A regular expression for the line of such a benchmark that has the name of the history and its verdict."""
    file: str
    """The path of a history, with a place for its name."""


WORKLOADS = (
    Workload(
        title="Jepsen's test of etcd",
        benchmarks=r"^BenchmarkEtcdJepsen\d+$",
        call=r"benchJepsen\(b, (\d+), (true|false)\)",
        file="test_data/jepsen/etcd_{:0>3}.log",
    ),
    Workload(
        title="a key-value store",
        benchmarks=r"^BenchmarkKv\d+Client",
        call=r'benchKv\(b, "(.+)", (true|false), true\)',
        file="test_data/kv/{}.txt",
    ),
)


def read_history(path: Path) -> tuple[Model, History]:
    """Return the history in a log of Jepsen or a file of EDN, with the model that fits it."""
    read = read_log_entries if path.suffix == ".log" else read_edn_entries
    entries = list(read(str(path), path.read_text()))
    history = pair_operations(str(path), entries)
    return choose_model(str(path), history, entries), history


def is_linearizable(model: Model, history: History) -> bool:
    """Search all parts, until one has no legal order."""
    steps = FIRST_STEPS
    parts = partition_history(history, model.partition)
    while parts:
        waiting = []
        for part in parts:
            try:
                if search(model, part, Limits(), steps).stuck is not None:
                    return False
            except OutOfSteps:
                waiting.append(part)
        parts, steps = waiting, steps * 8
    return True


def download_module(folder: Path) -> Path:
    """Return the folder of porcupine in Go's cache of modules."""
    done = subprocess.run(["go", "mod", "download", "-json", MODULE], cwd=folder, stdout=subprocess.PIPE, check=False)
    module = json.loads(done.stdout)
    if "Error" in module:
        sys.exit(f"Go could not download porcupine: {module['Error']}")
    return Path(module["Dir"])


def list_verdicts(module: Path, workload: Workload) -> dict[Path, bool]:
    """Return whether each history is linearizable, according to porcupine's benchmarks."""
    calls = re.findall(workload.call, (module / "porcupine_test.go").read_text())
    return {module / workload.file.format(name): verdict == "true" for name, verdict in calls}


def time_ours(verdicts: dict[Path, bool]) -> float:
    """Return the processor seconds of one round. Exits if a verdict is not the expected one."""
    histories = {path: read_history(path) for path in verdicts}
    started = time.process_time()
    for _ in range(ROUNDS):
        for path, (model, history) in histories.items():
            if is_linearizable(model, history) != verdicts[path]:
                sys.exit(f"{path}: our verdict differs from porcupine's")
    return (time.process_time() - started) / ROUNDS


def time_porcupine(program: Path, module: Path, workload: Workload) -> float:
    """Return the processor seconds of one round."""

    def time_rounds(rounds: int) -> float:
        command = [str(program), "-test.run=^$", f"-test.bench={workload.benchmarks}", f"-test.benchtime={rounds}x"]
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(command, cwd=module, stdout=subprocess.DEVNULL, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    return (time_rounds(BASE_ROUNDS + ROUNDS) - time_rounds(BASE_ROUNDS)) / ROUNDS


def main() -> None:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    if shutil.which("go") is None:
        sys.exit("porcupine needs Go, which is not on the PATH")
    print_provenance(None)
    with TemporaryDirectory(prefix="kubeproof-") as folder:
        module = download_module(Path(folder))
        program = Path(folder) / "porcupine.test"
        subprocess.run(["go", "test", "-vet=off", "-c", "-o", program], cwd=module, check=True)
        for workload in WORKLOADS:
            verdicts = list_verdicts(module, workload)
            ours = time_ours(verdicts)
            theirs = time_porcupine(program, module, workload)
            print(
                f"{len(verdicts)} histories of {workload.title}: kubeproof {ours:.3f} s, porcupine {theirs:.3f} s; "
                f"kubeproof is {theirs / ours:.1f} times as fast",
                flush=True,
            )


if __name__ == "__main__":
    main()
