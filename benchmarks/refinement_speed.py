"""The processor time of a search with its refinements, against that of the same search without them.

Each search runs in a fork of this process, so it finds nothing that another has memoized. The time with refinements includes the
goals of their theorems. The exit code is 1 if a search does not hold.
"""

import argparse
import multiprocessing
import sys
import time

from msgspec import structs

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.refine import find_refinement_map
from kubeproof.conformance.scenarios.scenario import Scenario, load

OF_ROLLOUTS = "api", "election", "kubelets", "scheduling", "surge"
CASES = {
    "rollout": ("failover-deployment", ["replicas=2"], OF_ROLLOUTS),
    "larger-rollout": ("failover-deployment", ["replicas=2", "nodes=3"], OF_ROLLOUTS),
    "informers": ("cluster-rolling-update", [], ("api", "admission", "ownership", "availability", "end_to_end")),
    "reads": ("raft-read-index", [], ("raft", "reads")),
    "membership": ("raft-membership", [], ("membership",)),
}


def time_search(name: str, scenario: Scenario, specifications: tuple[str, ...]) -> tuple[float, int | None]:
    """Return the seconds of a search, and its states if it holds."""
    started = time.process_time()
    with throttle_collector():
        result = explore_scenario(name, scenario, Limits(), How(refines=specifications))
    states = result.get_details(ExplorationDetails).distinct
    return time.process_time() - started, states if result.verdict is Verdict.HOLDS and states else None


def measure(case: str) -> None:
    """Print both times of a case, and their ratio."""
    name, settings, specifications = CASES[case]
    scenario = structs.replace(load(name, settings), refines=[], leaves_out=[], distinct=[])
    for specification in specifications:
        find_refinement_map(specification, scenario.model())  # A job pays for these imports once, and not for each search.
    with multiprocessing.get_context("fork").Pool(1, maxtasksperchild=1) as pool:
        alone, states = pool.apply(time_search, (name, scenario, ()))
        refined, refined_states = pool.apply(time_search, (name, scenario, specifications))
    if states is None or refined_states is None:
        sys.exit(f"{case}: expected a search that holds")
    times = f"{alone:.2f} s alone, {refined:.2f} s with {', '.join(specifications)}"
    print(f"{case} ({states:,} states): {times}: {refined / alone:.1f} times", flush=True)


def main() -> None:
    """Measure some cases, or all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--case", action="append", choices=CASES)
    for case in parser.parse_args().case or CASES:
        measure(case)


if __name__ == "__main__":
    main()
