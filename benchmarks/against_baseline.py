"""Compares the processor time and the memory of this checkout with those of an earlier commit.

    python -m benchmarks.against_baseline COMMIT [CASE...] [--inputs FOLDER]

With `none` as the COMMIT, it measures only this checkout.

A case is a name from the tables of this program, or the arguments of kubeproof as one word, such as "check audit.log".
It can also be another benchmark, such as "benchmarks.log_growth". Its whole cost is then compared, and its output is dropped.
The case "searches" stands for those of `failover --search`. An old commit can take minutes and gigabytes for each.
Likewise, "workloads", "dumps" and "designs" each stand for a table.

The commit is unpacked in a temporary folder, and uses this environment's dependencies. Both versions run at the same time
and on one processor, so that a machine whose speed varies affects them equally. Each runs in its own copy of the inputs.
A figure is the median of the rounds after the first, which compiles. No round reuses the results of another, unless you set
KUBEPROOF_NO_CACHE=0.
"""

import argparse
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory, mkdtemp
from typing import NamedTuple

from kubeproof.conformance.run.disk.kept import SWITCH

ROOT = Path(__file__).resolve().parents[1]
RSS_BYTES = 1 if sys.platform == "darwin" else 1024
"""The unit of ru_maxrss."""
EXAMPLES = "{root}/conformance/cli/examples"
PAGES = {
    "page of a rollout": f"manifests {EXAMPLES}/chart.yaml --nodes 3 --event rollout --report rollout.html",
    "page of an incident": f"check {EXAMPLES}/failover --report incident.html",
    "page of outages": f"failover {EXAMPLES}/cluster.yaml --seeds 1 --report outages.html",
}
USUAL_CASES = {
    "first example": f"verify {EXAMPLES}/billing.yaml --jobs 1",
    "audit log": "check {root}/tests/conformance/systems/kubernetes/write_validation/released/1.34.log.gz --jobs 1",
    "manifests": f"manifests {EXAMPLES}/chart.yaml --nodes 3 --jobs 1 --release 1.36",
    "failover": f"failover {EXAMPLES}/cluster.yaml --seeds 0",
    "exploration": "explore failover --release 1.36",
    "proof": "prove election --jobs 1",
    "raft": "simulate raft --seed 1 --events 50000",
    "cluster": "simulate cluster --seed 1 --nodes 3",
    "conform": "conform controller-manager replicaset --only ^freeze.2 --jobs 2",
    **PAGES,
}
SEARCH = "failover --search --jobs 1"
THREE = f"{SEARCH} {{root}}/benchmarks/searches/three.yaml"
ROLLOUT = (
    f"{SEARCH} {{root}}/benchmarks/searches/five.yaml"
    " --set workload=rollout fault=crash,pause,partition,apiserver_loss,etcd_leader_change"
)
SEARCHES = {
    "search of the example": f"{SEARCH} {EXAMPLES}/cluster.yaml",
    "search of two": f"{SEARCH} {{root}}/benchmarks/searches/two.yaml --no-suggestions",
    "search of three": THREE,
    "rollout of four": f"{ROLLOUT} replicas=4",
    "rollout of five": f"{ROLLOUT} replicas=5",
    "forbidden hazard": f"{THREE} --forbid stranded_pod",
    "counting invariant": f"""{THREE} --always 'few=objects("pods").size() <= 12'""",
}
"""The verdicts of these may differ, since a slower version reaches its limit of states."""
INSTEAD = {"rollout of five": "rollout of four"}
"""What the baseline runs in place of a case that may not fit into its memory."""
SMALL_SEARCH = f"{THREE} --set delays=0 replicas=1"
"""The round that compiles for a search."""
VERDICTS = ("holds", "violated", "unknown")


class Generated(NamedTuple):
    """The arguments of inputs.py, and those with which kubeproof then reads its files."""

    input: str
    arguments: str = "verify --no-shipped --jobs 1"


WORKLOADS = {
    "scaled rollout": Generated("scaled-rollout 30"),
    "share of 200": Generated("share 200"),
    "status of 100": Generated("counter 100"),
    "floor of 100": Generated("floor 100"),
    "zones of 90": Generated("zones 90"),
    "linked up to 30": Generated("linked 30"),
    "Job of 120": Generated("job 120"),
    "StatefulSet of 100": Generated("stateful-set 100"),
}
DRAIN = "manifests dump.json --jobs 1 --event drain"
DUMPS = {
    "mixed dump": Generated("mixed-dump 100 300", f"{DRAIN} --event zone_loss"),
    **{f"dump of {nodes}": Generated(f"dump {nodes}", DRAIN) for nodes in (20, 200, 2000)},
    **{f"blocked dump of {nodes}": Generated(f"blocked-dump {nodes}", DRAIN) for nodes in (20, 200, 2000)},
}
GENERATED = {
    **WORKLOADS,
    **DUMPS,
    "pull request": Generated("pull-request 40", "verify --base HEAD --jobs 1"),
    "history of etcd": Generated("history 1000000", "check report --jobs 1"),
}
DESIGNS = {
    f"design {path.stem}": f"explore {{root}}/models/designs/{path.name} --jobs 1"
    for path in sorted(ROOT.glob("models/designs/[a-z]*.py"))
}
ARGUMENTS = {
    **USUAL_CASES,
    **SEARCHES,
    **DESIGNS,
    **{name: case.arguments for name, case in GENERATED.items()},
    "sweep": "explore sweep --jobs 1 --set workload=rollout moments=writes fault=crash",
}
GROUPS: dict[str, Iterable[str]] = {"searches": SEARCHES, "workloads": WORKLOADS, "dumps": DUMPS, "designs": DESIGNS}


class Usage(NamedTuple):
    """The exit code of a command, its processor time, and the peak memory of its largest process."""

    code: int
    seconds: float
    megabytes: float


def wait_for_usage(process: subprocess.Popen[bytes]) -> Usage:
    """Wait until a process has exited, and return what it has used."""
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return Usage(process.returncode, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * RSS_BYTES / 1e6)


def unpack_commit(commit: str, folder: Path) -> None:
    """Make a commit the package `kubeproof` in a folder. Raises LookupError if there is no such commit."""
    package = folder / "kubeproof"
    package.mkdir(parents=True)
    # The archive must not pass through this process, since a child's peak memory starts at that of its parent.
    archive = folder / "commit.tar"
    command = ["git", "archive", f"--output={archive}", "--end-of-options", commit]
    if subprocess.run(command, cwd=ROOT, capture_output=True, check=False).returncode:
        raise LookupError(f"expected a commit of this repository, got {commit}")
    subprocess.run(["tar", "-xf", archive, "-C", package], check=True)


def start_case(case: str, version: Path, inputs: Path | None) -> subprocess.Popen[bytes]:
    """Start a case in the folder of a version. A package `kubeproof` in that folder precedes the installed one."""
    words = [word.replace("{root}", str(ROOT)) for word in shlex.split(ARGUMENTS.get(case, case))]
    is_benchmark = words[0].startswith("benchmarks.")
    directory = mkdtemp(dir=version)
    if inputs is not None:
        shutil.copytree(inputs, directory, symlinks=True, dirs_exist_ok=True)
    variables = {"PYTHONPATH": f"{version}{os.pathsep}{ROOT}", "TMPDIR": str(version), "XDG_CACHE_HOME": str(version / "cache")}
    variables["PYTHONDONTWRITEBYTECODE"] = ""  # Or each round would compile the unpacked commit again.
    command = [sys.executable, "-m", *words] if is_benchmark else [sys.executable, "-m", "kubeproof", *words]
    return subprocess.Popen(command, cwd=directory, env={SWITCH: "1", **os.environ, **variables}, stdout=subprocess.DEVNULL)


def measure_round(case: str, versions: list[Path], inputs: Path | None) -> list[Usage]:
    """Run a case in all versions concurrently. Exits unless they reach the same verdict."""
    cases = case, INSTEAD.get(case, case)
    processes = [start_case(name, version, inputs) for name, version in zip(cases, versions, strict=False)]
    usages = [wait_for_usage(process) for process in processes]
    codes = [usage.code for usage in usages]
    if case.startswith("benchmarks.") and any(codes):  # A traceback has the exit code 1, too.
        sys.exit(f"{case}: expected that it succeeds, got the exit codes {codes}")
    if case in SEARCHES and all(code in range(len(VERDICTS)) for code in codes):
        return usages
    if set(codes) not in ({0}, {1}):
        sys.exit(f"{case}: expected the same verdict, got the exit codes {codes}")
    return usages


def describe_rounds(rounds: list[list[Usage]]) -> str:
    """Return the figures of this checkout, and their ratios to those of the baseline, if there is one."""
    seconds = median(own.seconds for own, *_ in rounds)
    megabytes = median(own.megabytes for own, *_ in rounds)
    if len(rounds[0]) == 1:
        return f"{seconds:.1f} s; {megabytes:.0f} MB"
    times = [own.seconds / baseline.seconds for own, baseline in rounds]
    memory = median(own.megabytes / baseline.megabytes for own, baseline in rounds)
    spread = f"{min(times):.2f} to {max(times):.2f}"
    return f"{seconds:.1f} s, {median(times):.2f} times the baseline ({spread}); {megabytes:.0f} MB, {memory:.2f} times"


def generate_input(case: Generated, parent: Path) -> Path:
    """Return a new folder with the input of a case. Another process writes it, so that the memory of this one stays small."""
    folder = Path(mkdtemp(dir=parent))
    command = [sys.executable, "-m", "benchmarks.inputs", *case.input.split()]
    subprocess.run(command, cwd=folder, env=os.environ | {"PYTHONPATH": str(ROOT)}, check=True)
    return folder


def measure_case(case: str, versions: list[Path], inputs: Path | None, count: int) -> str:
    """Return the line of a case."""
    if case in GENERATED:
        inputs = generate_input(GENERATED[case], versions[0])
    measure_round(SMALL_SEARCH if case in SEARCHES else case, versions, inputs)
    rounds = [measure_round(case, versions, inputs) for _ in range(count)]
    line = f"{case}: {describe_rounds(rounds)}"
    if case in SEARCHES:
        own, *baselines = rounds[0]
        line += f"; {VERDICTS[own.code]}"
        for baseline in baselines:
            line += f", and the baseline's {INSTEAD.get(case, 'verdict')}: {VERDICTS[baseline.code]}"
    return line


def main() -> None:
    """Print a line for each case."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit")
    parser.add_argument("cases", nargs="*", default=USUAL_CASES, help=f"the default is all of: {', '.join(USUAL_CASES)}")
    parser.add_argument("--inputs", type=Path, metavar="FOLDER", help="run each case in a copy of this folder")
    parser.add_argument("--rounds", type=int, choices=range(1, 10), default=3, metavar="N", help="the default is 3")
    arguments = parser.parse_args()
    if sys.platform == "linux":
        # The processors of a virtual machine can differ by a third.
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    with TemporaryDirectory() as folder:
        own = Path(folder, "own")
        own.mkdir()
        versions = [own]
        if arguments.commit != "none":
            versions.append(Path(folder, "baseline"))
            try:
                unpack_commit(arguments.commit, versions[1])
            except LookupError as error:
                parser.error(str(error))
        for given in arguments.cases:
            for case in GROUPS.get(given, [given]):
                print(measure_case(case, versions, arguments.inputs, arguments.rounds), flush=True)


if __name__ == "__main__":
    main()
