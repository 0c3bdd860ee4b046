"""Finds the hazards of a user's workloads by a short search, for the commands that only mention them.

The search is that of `kubeproof explore failover`, at a small size, and it stops after a number of states. So each hazard that
it finds can happen, but it proves no absence, and has no verdict.
"""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.liveness import NotReached
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.kubernetes.model.failover import model
from kubeproof.conformance.systems.kubernetes.model.failover.faults import PAUSE, read_faults
from kubeproof.conformance.systems.kubernetes.model.failover.given import Activity
from kubeproof.conformance.systems.kubernetes.shrinking.owners import Owner, omit_names
from kubeproof.impl.release import MIXED, Release

STATES_MAX = 1_200
SHARES = 20
"""With more different searches than this, each gets fewer states."""
STATES_MIN = 500


class Sighting(NamedTuple):
    """A hazard that a search has reached."""

    hazard: str
    owner: Owner
    activity: Activity
    replicas: int
    fault: str

    def format_command(self, files: Sequence[str], release: Release) -> str:
        """Return the command that prints its steps."""
        ref = self.owner.ref
        workload = "/".join([ref.kind.lower(), ref.name, self.activity])
        options = [] if release is MIXED else ["--release", release.value]
        settings = [f"workload={workload}", f"replicas={self.replicas}", f"fault={self.fault}"]
        return shlex.join(["kubeproof", "explore", "failover", *files, "-v", *options, "--set", *settings])


class _Stopped(Exception):
    """A search has used up its states, or has found all hazards."""


def survey_hazards(
    owners: Sequence[Owner],
    faults: Sequence[str],
    settings: Mapping[str, Any],
    release: Release,
    limits: Limits,
    states_max: int = STATES_MAX,
) -> Iterator[Sighting]:
    """Yield the hazards of workloads with each of some faults. `settings` are the control plane's. A limit ends it early."""
    searches = []
    for owner in owners:
        for activity in owner.list_activities():
            replicas = owner.count_least_replicas(activity)
            given, nodes = owner.shrink(activity, replicas, None)
            if given.pods_per_node == 1 or given.node_labels:  # It takes two pods to compete for a node.
                replicas = min(owner.replicas, 2)
                given, nodes = owner.shrink(activity, replicas, None)
            size = {"replicas": replicas, "nodes": nodes, **owner.count_budgets(activity, replicas)}
            arguments = json.dumps({**settings, **size, "given": omit_names(msgspec.to_builtins(given))}, sort_keys=True)
            searches += [(Sighting("", owner, activity, replicas, fault), arguments) for fault in faults]
    distinct = len({(sighting.fault, arguments) for sighting, arguments in searches})
    most = max(STATES_MIN, min(states_max, SHARES * states_max // max(1, distinct)))
    with suppress(LimitReached):
        for sighting, arguments in searches:
            limits.check()
            yield from (sighting._replace(hazard=hazard) for hazard in _search(arguments, sighting.fault, release, most))


@lru_cache(1 << 10)
def _search(arguments: str, fault: str, release: Release, most: int) -> tuple[str, ...]:
    searched = model(**json.loads(arguments), fault=fault, release=release)
    wanted = {hazard.id for hazard in searched.observable}
    if PAUSE not in read_faults(fault):
        wanted.remove("two_leaders")

    def stop(exploration: WholeExploration) -> None:
        if exploration.statistics.distinct > most or wanted.issubset(exploration.witnessed):
            raise _Stopped

    exploration = WholeExploration(searched, Limits(), stop)
    with suppress(_Stopped, Broken, NotReached):
        exploration.run()
    return tuple(exploration.witnessed)
