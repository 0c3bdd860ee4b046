"""Chooses the explorations of the elector, the scheduler and the controllers for `kubeproof verify --quick`, in quick.tsv.

It revises what selection.py has written, and leaves all other rows alone. Each small exploration of these components is run once,
for its time, the guards that it reaches, and the statements that it executes. Then it chooses in this order:

1. those that the table of parts needs, those of CASES, and those that selection.py has chosen for another specification or for
   a tried mutant;
2. those that reach the most new guards in a second, until no short one reaches a new one;
3. each short script, if need be without its faults;
4. for each mistake of missed.tsv that these do not notice, the cheapest one that does;
5. those that execute the most statements of impl/ in a second, until the time is used up.
"""

from __future__ import annotations

import argparse
import time
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from functools import partial
from math import inf
from typing import NamedTuple

import msgspec

from benchmarks.mutants import coverage
from benchmarks.mutants.coverage import Covered
from benchmarks.mutants.mutations import Mutation, listed
from benchmarks.mutants.statements import Lines, Recorder
from benchmarks.mutants.trial import FINDINGS, OTHER_OUTCOME, Effort, trial

FILE = coverage.FILE.with_name("refinements.json")
FAMILIES = tuple([f"explore/{name}" for name in ("election", "coordinated", "cluster", "failover", "scripted")])
COMPONENTS = ("impl/election/", "impl/scheduler/", "impl/controllers/", "impl/cloud/")
HEADER = "check\tprocessor seconds\ttried mutants that it was the first to notice\tguards that it looks for"
CASES = (
    *("failover-job-deletion", "failover-two-replicas", "scripted-second-taint"),
    *("cluster-rescued-object", "cluster-late-orphan", "cluster-recreated-pod"),
)
"""Refinements of cases that no guard tells apart: a deletion, a second replica or taint, a retry, and a reused name."""
SECONDS_MAX = 0.95
"""No longer exploration is chosen for its guards. Several scripts run in that time, and notice more than one guard does."""
SCRIPT_SECONDS_MAX = 0.6
"""Each script that runs in this time is chosen. It was written for a condition, which the count of statements does not show."""
MISS_RATE = 1 / 2
"""An exploration that executes a mistake misses it about so often, so each repetition of a statement is worth that much less."""


class Measured(NamedTuple):
    """What an exploration costs, executes and reaches."""

    seconds: float
    lines: Lines
    guards: list[str]

    def list_statements(self) -> list[tuple[str, int]]:
        """Return the statements that it executes."""
        return [(path, line) for path, lines in self.lines.items() for line in lines]


class Cover:
    """Credits a check with each of its items. Each check that was taken before and has the item multiplies that by `decay`."""

    def __init__(self, items: Mapping[str, Collection[Hashable]], decay: float) -> None:
        self._items = items
        self._decay = decay
        self._taken = Counter[Hashable]()

    def compute(self, name: str) -> float:
        """Return the credit of a check."""
        return sum(self._decay ** self._taken[item] for item in self._items[name])

    def take(self, name: str) -> None:
        """Add a check to the selection."""
        self._taken.update(self._items[name])


def is_candidate(name: str) -> bool:
    """Return whether an exploration is small, may concern the components, and does not equal another one."""
    from benchmarks.mutants.selection import is_large
    from kubeproof.conformance.commands.verify import checks
    from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS

    family, _, scenario = name.rpartition("/")
    if scenario.startswith("scripted-"):
        script = SCRIPTS[str(checks.load_smallest(scenario).options["script"])]()
        if not (script.controllers or script.cloud_controllers or script.scheduler):
            return False
    if family == checks.FAULTLESS:
        return checks.load_faultless(scenario).options != checks.load_smallest(scenario).options
    return family in FAMILIES and not is_large(name)


def collect_specifications(names: Iterable[str]) -> set[str]:
    """Return the specifications that these explorations refine."""
    from kubeproof.conformance.commands.verify import checks

    return {spec for name in names for spec in checks.load_smallest(name.rpartition("/")[2]).refines}


def measure(recorder: Recorder, known: Mapping[str, Measured]) -> dict[str, Measured]:
    """Run each small exploration that is not `known` yet, and a refinement once more to look for all guards."""
    from kubeproof.conformance.commands.verify import checks, guards
    from kubeproof.conformance.commands.verify.shipped import Groups
    from kubeproof.conformance.run.collector import throttle_collector
    from kubeproof.conformance.run.limits import Limits
    from kubeproof.conformance.workers.processes import make_local_executor

    plain = checks.list_explorations() | checks.list_faultless_runs()
    sought = dict.fromkeys([name.rpartition("/")[2] for name in plain], guards.list_measured_guards())
    seeking = checks.list_explorations(guards=sought) | checks.list_faultless_runs(sought)
    groups = Groups(Limits, make_local_executor(1), frozenset(plain))
    measured = {}
    for name in filter(is_candidate, plain):
        if name in known:
            measured[name] = known[name]
            continue
        recorder.take()
        begun = time.process_time()
        with throttle_collector():  # as `verify` does
            [result] = groups.run("exploration", {name: plain[name]})
        seconds = time.process_time() - begun
        lines = recorder.take()
        if not result:
            raise SystemExit(f"{name} fails without any mutation: {result.message}")
        is_refinement = {*checks.load_smallest(result.subject).refines} & {*guards.MEASURED}
        results = [*groups.run("exploration", {name: seeking[name]})] if is_refinement else []
        measured[name] = Measured(seconds, lines, sorted(guards.collect_reached_guards(results)))
        FILE.write_bytes(msgspec.json.encode({**known, **measured}))
    return measured


def add_noticing(mutation: Mutation, chosen: Sequence[str], measured: Mapping[str, Measured]) -> list[str]:
    """Return the selection, with the cheapest check that finds a violation in the mutant if none of its own does."""
    from kubeproof.conformance.explore.compiled.compiling import postpone_machine_code

    loaded = {name: partial(_ignore_other_outcome, check) for name, check in coverage.load_checks().items()}
    for names in (chosen, measured.keys() - chosen):
        covered = {name: Covered(measured[name].seconds, measured[name].lines) for name in sorted(names)}
        with postpone_machine_code():  # as `verify --quick` does
            outcome = trial(mutation, lambda: loaded, covered, Effort(inf, is_hasty=True))
        if outcome.fate in FINDINGS:
            print(f"{outcome}: {mutation}", flush=True)
            return [*dict.fromkeys([*chosen, outcome.check])]
    raise SystemExit(f"no exploration notices this mistake, so write a scenario for it: {mutation}")


def _ignore_other_outcome(check: Callable[[], str]) -> str:
    found = check()
    return "" if found == OTHER_OUTCOME else found


def is_part_of(name: str, chosen: Collection[str]) -> bool:
    """Return whether a check is the faultless run of a script that a selection explores with faults."""
    return "/faultless/" in name and name.replace("/faultless/", "/scripted/") in chosen


def assign_guards(chosen: Iterable[str], measured: Mapping[str, Measured]) -> dict[str, list[str]]:
    """Return the guards that each check looks for. A guard goes to the cheapest one that reaches it."""
    assigned = {}
    taken = set[str]()
    for name in sorted(chosen, key=lambda name: (measured[name].seconds, name)):
        assigned[name] = sorted({*measured[name].guards} - taken)
        taken.update(assigned[name])
    return assigned


def main() -> None:
    """Measure the explorations, and rewrite their rows."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants.refinements", description=__doc__)
    parser.add_argument("--budget", type=float, default=51, help="processor time of the selected explorations")
    parser.add_argument("--reuse", action="store_true", help="run only the explorations that the last run has not measured")
    options = parser.parse_args()
    recorder = Recorder()  # It must precede each import of impl/.
    from benchmarks.mutants.selection import MISSED, select
    from kubeproof.conformance.commands.verify import checks, guards, parts
    from kubeproof.conformance.commands.verify.shipped import QUICK

    coverage.load_checks()
    FILE.parent.mkdir(parents=True, exist_ok=True)
    measured = measure(recorder, msgspec.json.decode(FILE.read_bytes(), type=dict[str, Measured]) if options.reuse else {})
    rows = {row[0]: row[1:3] for row in (line.split("\t") for line in QUICK.read_text().splitlines()[1:])}
    seconds = {name: each.seconds for name, each in measured.items()}
    statements = {name: each.list_statements() for name, each in measured.items()}
    needed = checks.list_explorations([*parts.PAUSED_LEADERS, *CASES, *[part.scenario for part in parts.PARTS]])
    refined = collect_specifications(needed) | {*guards.MEASURED}
    kept = [name for name in measured if name in rows and (rows[name][1] != "0" or collect_specifications([name]) - refined)]
    chosen = [name for name in measured if name in needed or name in kept]
    reaching = {name: each.guards if each.seconds <= SECONDS_MAX or name in chosen else [] for name, each in measured.items()}
    chosen = select(Cover(reaching, decay=0), seconds, chosen, inf)
    scripts = {
        name: [name.rpartition("/")[2]] for name in measured if "/scripted-" in name and seconds[name] <= SCRIPT_SECONDS_MAX
    }
    scripts |= {name: [name.rpartition("/")[2]] for name in chosen}
    chosen = select(Cover(scripts, decay=0), {name: seconds[name] for name in scripts}, chosen, inf)
    for mutation in listed(MISSED):
        if mutation.path.startswith(COMPONENTS):
            chosen = add_noticing(mutation, chosen, measured)
    others = {name: seconds[name] for name in seconds if not is_part_of(name, chosen)}
    chosen = select(Cover(statements, MISS_RATE), others, [name for name in chosen if name in others], options.budget)
    chosen = [name for name in chosen if not is_part_of(name, chosen)]
    assigned = assign_guards(chosen, measured)
    revised = {name: row for name, row in rows.items() if name not in measured}
    for name in chosen:
        sought = [" ".join(assigned[name])] if assigned[name] else []
        revised[name] = [f"{seconds[name]:.2f}", rows[name][1] if name in rows else "0", *sought]
    QUICK.write_text("\n".join([HEADER, *["\t".join([name, *revised[name]]) for name in sorted(revised)], ""]))
    reached = f"{sum(map(len, assigned.values()))} of {len(guards.list_measured_guards())} guards"
    executed = len({statement for name in chosen for statement in statements[name]})
    print(
        f"{len(chosen)} explorations reach {reached} and {executed} statements in {sum(map(seconds.__getitem__, chosen)):.1f} s"
    )


if __name__ == "__main__":
    main()
