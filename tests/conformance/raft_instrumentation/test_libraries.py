"""The recorders around published Raft libraries, in fault runs. Their seeds fix the faults, but not every choice of a library."""

import shutil
import subprocess
from collections.abc import Callable
from functools import cache
from pathlib import Path

import pytest

from benchmarks.fault_runs import COMPILERS, build, fault_runs
from tests.timing import TIMEOUT_S

Programs = Callable[[str], list[str]]

MISUSES = {
    "vote_forgotten": "durable_state",
    "entries_lost": "durable_state",
    "replayed_into_kept_state": "state_machine_safety",
}


def case(library: str, *arguments: str) -> object:
    compiler = COMPILERS[library]
    marks = [pytest.mark.skipif(shutil.which(compiler) is None, reason=f"needs {compiler}")]
    return pytest.param(library, *arguments, marks=[*marks, pytest.mark.slow] if compiler == "cargo" else marks)


@pytest.fixture(scope="module")
def programs(tmp_path_factory: pytest.TempPathFactory) -> Programs:
    return cache(lambda library: build(library, tmp_path_factory.mktemp(library)))


@pytest.mark.long
@pytest.mark.parametrize("library", [case(library) for library in COMPILERS])
def test_sound_runs_hold(library: str, programs: Programs, tmp_path: Path) -> None:
    runs = list(fault_runs(programs(library), tmp_path / "traces", range(1, 9)))
    assert [(run.seed, run.panic) for run in runs] == [(seed, None) for seed in range(1, 9)]
    for run in runs:
        run.checked.require("election_safety", "log_matching", "state_machine_safety", "durable_state")
    text = "".join(path.read_text() for path in (tmp_path / "traces").glob("*.ndjson"))
    assert all(f'"fact":"{fact}"' in text for fact in ("start", "vote", "role", "append", "commit", "apply", "snapshot"))


# openraft asks the state machine for its applied index, so nothing can be replayed into it.
@pytest.mark.long
@pytest.mark.parametrize(
    ("library", "misuse"),
    [
        case(name, misuse)
        for name in COMPILERS
        for misuse in MISUSES
        if (name, misuse) != ("openraft", "replayed_into_kept_state")
    ],
)
def test_a_misuse_is_violated(library: str, misuse: str, programs: Programs, tmp_path: Path) -> None:
    runs = fault_runs(programs(library), tmp_path / "traces", range(1, 9), misuse)
    assert MISUSES[misuse] in {run.checked.property for run in runs}


@pytest.mark.long
@pytest.mark.parametrize("library", [case("hashicorp-raft")])
def test_the_findings_are_reproduced_without_the_recorder(library: str, programs: Programs) -> None:
    done = subprocess.run([programs(library)[0], "-test.v"], capture_output=True, text=True, timeout=TIMEOUT_S)
    assert (done.returncode, done.stdout.count("--- PASS")) == (0, 3), done.stdout


@pytest.mark.parametrize("library", [case("tikv-raft")])
def test_a_sole_voter_of_tikv_leads_before_its_term_is_durable(library: str, programs: Programs, tmp_path: Path) -> None:
    [run] = fault_runs(programs(library), tmp_path / "traces", range(1661, 1662))
    assert run.checked.property == "election_safety"
