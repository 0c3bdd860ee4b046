"""Pins the numbers of states and the Runs of seeds anew, for a part of the control plane and for every release.

A mistake may change nothing in the main job but such a number. So this first runs the full job for the part, and writes nothing
if any check fails in another way. It also counts the scenarios of the groups `full` and `bugs`, and the larger sizes.
"""

import argparse
import json
from collections.abc import Collection, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from kubeproof.conformance.commands.verify.advice import present_shipped
from kubeproof.conformance.commands.verify.changes import PIN_COMMAND, has_expected_outcome
from kubeproof.conformance.commands.verify.claims import get_subject
from kubeproof.conformance.commands.verify.membership import find_parts_of_scenario
from kubeproof.conformance.commands.verify.parts import PART_IDS, Part, select_parts
from kubeproof.conformance.commands.verify.selection import list_full_checks
from kubeproof.conformance.commands.verify.shipped import make_plan, run_groups
from kubeproof.conformance.commands.verify.simulations import DIGESTS, hash_run, list_pinned_seeds, list_pinned_systems
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.scenarios.scenario import GROUPS, list_shipped
from kubeproof.conformance.workers.processes import map_in_order
from tools.counts import Refusal, recount


def pin(parts: Sequence[Part], jobs: int) -> list[Path]:
    """Pin the counts and seeds of some parts, and return the files that have changed. Raises Refusal before it writes any."""
    _require_no_violation(parts, jobs)
    checks = frozenset[str]().union(*map(list_full_checks, parts))
    scenarios = list_scenarios(parts, checks)
    print(f"counting the states of {format_count(len(scenarios), 'scenario')}", flush=True)
    texts = dict(map_in_order(recount, scenarios, jobs, lambda: None))
    texts[DIGESTS] = hash_seeds(checks)
    changed = [path for path, text in texts.items() if text != path.read_text("utf-8")]
    for path in changed:
        path.write_text(texts[path], "utf-8")
    return changed


def _require_no_violation(parts: Sequence[Part], jobs: int) -> None:
    for name, results in run_groups(make_plan(parts), Limits, jobs=jobs):
        print(f"checking the {name}", flush=True)
        if failed := [result for result in results if not has_expected_outcome(result)]:
            raise Refusal(f"the full job fails\n\n{format_plain_text([*map(present_shipped, failed)], offers_verbose=False)}")


def list_scenarios(parts: Sequence[Part], checks: Collection[str]) -> list[Path]:
    """Return the scenarios of all groups that belong to some parts, or that these checks explore."""
    explored = {get_subject(name) for name in checks if name.startswith("explore/")}
    paths = [path for group in GROUPS for path in list_shipped(group)]
    return [path for path in paths if path.stem in explored or not {*parts}.isdisjoint(find_parts_of_scenario(path.stem))]


def hash_seeds(checks: Collection[str]) -> str:
    """Return the text of seeds.json with today's digests for these checks. Raises Refusal if one does not hold."""
    digests = json.loads(DIGESTS.read_text())
    simulations = list_pinned_seeds() | list_pinned_systems()
    with TemporaryDirectory() as folder:
        run = Path(folder, "run.ndjson")
        for name in simulations.keys() & checks:
            result = simulations[name](Limits(), str(run))
            if not result:
                raise Refusal(f"{name}: expected holds, got {result.verdict}: {result.message}")
            digests[name] = hash_run(run)
    return json.dumps({name: digests[name] for name in simulations if name in digests}, indent=2) + "\n"


def main() -> None:
    """Pin a part, or all, and name the changed files."""
    parser = argparse.ArgumentParser(prog=PIN_COMMAND, description=__doc__)
    parser.add_argument("--part", choices=PART_IDS, help="the default is all parts")
    parser.add_argument("--jobs", type=int, default=available_processors(), help="the number of processes")
    options = parser.parse_args()
    try:
        changed = pin(select_parts(options.part), options.jobs)
    except Refusal as refusal:
        raise SystemExit(f"nothing was pinned, because {refusal}") from None
    print(*(f"pinned {path}" for path in changed), f"{format_count(len(changed), 'file')} changed", sep="\n")


if __name__ == "__main__":
    main()
