"""Runs the experiments on one cluster, and prints a line for each."""

import argparse
import socket
import tempfile
import traceback
from collections.abc import Callable, Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPException
from itertools import repeat
from pathlib import Path

from benchmarks import real_guarantees
from benchmarks.exiting import run_and_exit
from benchmarks.real_guarantees import api_server, controllers, nodes
from benchmarks.real_guarantees.cluster import Cluster, Outcome

Experiment = Callable[[Cluster], Outcome]

CONCURRENT: tuple[Experiment, ...] = (
    api_server.no_lost_update,
    api_server.versioned_types_lose_no_update,
    api_server.a_candidate_leads,
    api_server.who_works_has_not_released,
    nodes.nodes_are_acceptable,
    nodes.overcommitment_needs_missed_pods,
    nodes.only_missed_pods_block,
    nodes.no_eviction_without_cause,
    nodes.taints_recover,
    controllers.job_recovers,
    controllers.surge_is_bounded,
    controllers.only_abandoned_are_collected,
    controllers.claims_are_satisfied,
    controllers.slices_recover,
)
# These pause a program, so they run one at a time. A second leader runs beside them.
PAUSING: tuple[Experiment, ...] = (
    api_server.view_has_no_gap,
    controllers.losses_are_bounded,
    controllers.pods_are_bounded,
    controllers.pods_count_once,
    controllers.active_pods_are_bounded,
    controllers.creations_follow_events,
)


def attempt(experiment: Experiment, cluster: Cluster) -> str:
    try:
        outcome = experiment(cluster)
        cluster.require_running()
        verdict = "BROKEN" if outcome.broken else "reworded" if outcome.broken_as_drawn else "survived"
        observed = outcome.observed
    except (OSError, HTTPException, RuntimeError, LookupError, ValueError) as error:
        lines = [each.lineno for each in traceback.extract_tb(error.__traceback__) if each.name == experiment.__name__]
        verdict, observed = "untried", "".join([repr(error), *(f", in line {line}" for line in lines)])
    print(f"{verdict:9}{experiment.__name__}: {observed}", flush=True)
    return verdict


def run(chosen: Collection[str]) -> int:
    """Runs the experiments with these names, and returns the exit code."""
    # The cluster is closed first, since the pool waits for its experiments.
    with (
        tempfile.TemporaryDirectory() as folder,
        ThreadPoolExecutor(len(CONCURRENT)) as pool,
        closing(Cluster(Path(folder))) as cluster,
    ):
        cluster.start()
        verdicts = [*pool.map(attempt, [each for each in CONCURRENT if each.__name__ in chosen], repeat(cluster))]
        cluster.start_manager("second", "replicaset,job,disruption")
        verdicts += [attempt(each, cluster) for each in PAUSING if each.__name__ in chosen]
    print(", ".join(f"{verdicts.count(each)} {each.lower()}" for each in ("survived", "reworded", "BROKEN", "untried")))
    return int("BROKEN" in verdicts or "untried" in verdicts)


def main() -> int:
    parser = argparse.ArgumentParser(description=real_guarantees.__doc__, formatter_class=argparse.RawTextHelpFormatter)
    names = [each.__name__ for each in CONCURRENT + PAUSING]
    parser.add_argument("--only", nargs="+", choices=names, default=names, metavar="ID", help="the guarantees to try")
    chosen = parser.parse_args().only
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        parser.error("run this in a network namespace that has only loopback; --help shows how")
    return run(chosen)


if __name__ == "__main__":
    run_and_exit(main)
