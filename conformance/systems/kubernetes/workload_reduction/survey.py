"""Finds the hazards of a user's workloads by a short search, for the commands that only mention them.

The search is that of `kubeproof explore failover`, at a small size, and it stops after a number of states. So each hazard that
it finds can happen, but it proves no absence, and has no verdict. Most workloads shrink to one of a few models. Their results
are saved, so that those commands need no search; `python -m tools.surveys` writes them, and tests repeat the searches.
"""

import json
import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import Activity
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import PAUSE, read_faults
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import UserWorkload, omit_names
from kubeproof.impl.release import Release

STATES_MAX = 1_200
JOB_STATES_MAX = 4_500
"""A Job repeats its work only after its last completion, which takes many steps. Only the saved searches go so far."""
SHARED_STATES = 24_000
"""With many unusual workloads, each search gets fewer states."""
STATES_MIN = 500
SAVED = Path(__file__).with_name("surveyed.ndjson")


class ReachedHazard(NamedTuple):
    """A hazard that a search has reached."""

    hazard: str
    owner: UserWorkload
    activity: Activity
    replicas: int
    fault: str

    def format_command(self, files: Sequence[str], choice: ReleaseChoice) -> str:
        """Return the command that prints its steps."""
        ref = self.owner.ref
        workload = "/".join([ref.kind.lower(), ref.name, self.activity])
        options = ["--release", choice.label] if choice.is_known else []
        settings = [f"workload={workload}", f"replicas={self.replicas}", f"fault={self.fault}"]
        return shlex.join(["kubeproof", "failover", *files, "--search", "-v", *options, "--set", *settings])


class Survey(NamedTuple):
    """The hazards that were reached, and why there may be more."""

    hazards: Sequence[ReachedHazard] = ()
    states_max: int | None = None
    """The fewest states that one of its searches was allowed; None if it has none."""
    stop: str | None = None
    """The limit of time or memory because of which searches were omitted."""


class _Stopped(Exception):
    """A search has used up its states, or has found all hazards."""


def survey_hazards(
    owners: Sequence[UserWorkload], faults: Sequence[str], release: Release, limits: Limits, *, has_standbys: bool = True
) -> Survey:
    """Return the hazards of workloads with each of some faults, none of which may take etcd's quorum."""
    searches = [
        (ReachedHazard("", owner, activity, arguments["replicas"], fault), encode_arguments(arguments, has_standbys=has_standbys))
        for owner in owners
        for activity, arguments in list_models(owner)
        for fault in faults
    ]
    saved = read_saved()
    unknown = {(text, found.fault) for found, text in searches if found.fault not in saved.get(text, {}).get(release, {})}
    most = max(STATES_MIN, min(STATES_MAX, SHARED_STATES // max(1, len(unknown))))
    reached = []
    allowed = []
    stop = None
    for found, text in searches:
        if (text, found.fault) in unknown:
            try:
                limits.check()
            except LimitReached as limit:  # The saved searches cost nothing, so the loop continues.
                stop = str(limit)
                continue
            hazards = search_briefly(text, found.fault, release, most)
            allowed.append(most)
        else:
            hazards = saved[text][release][found.fault]
            allowed.append(choose_states_max(text))
        reached += [found._replace(hazard=hazard) for hazard in hazards]
    return Survey(reached, min(allowed, default=None), stop)


def choose_states_max(arguments: str) -> int:
    """Return after how many states the saved search of a model stops."""
    return JOB_STATES_MAX if "job" in json.loads(arguments)["given"] else STATES_MAX


def list_models(owner: UserWorkload) -> Iterator[tuple[Activity, dict[str, Any]]]:
    """Yield what happens to a workload, each with the arguments of its smallest model that has all hazards."""
    for activity in owner.list_activities():
        replicas = owner.count_least_replicas(activity)
        given, nodes = owner.shrink(activity, replicas, None)
        if given.pods_per_node == 1 or given.node_labels:  # It takes two pods to compete for a node.
            replicas = min(owner.replicas, 2)
            given, nodes = owner.shrink(activity, replicas, None)
        nameless = omit_names(msgspec.to_builtins(msgspec.structs.replace(given, unchecked={})))
        yield activity, {"replicas": replicas, "nodes": nodes, **owner.count_budgets(activity, replicas), "given": nameless}


def encode_arguments(arguments: Mapping[str, Any], *, has_standbys: bool = True) -> str:
    """Return the arguments of a model as a key."""
    return json.dumps({**arguments, "masters": 3 if has_standbys else 1}, sort_keys=True)


@cache
def read_saved() -> dict[str, dict[str, dict[str, Sequence[str]]]]:
    """Return the hazards of the usual workloads, by the arguments of the model, the release and the fault."""
    entries = map(json.loads, SAVED.read_text("utf-8").splitlines())
    return {json.dumps(entry["model"], sort_keys=True): entry["hazards"] for entry in entries}


@lru_cache(1 << 10)
def search_briefly(arguments: str, fault: str, release: Release, most: int) -> Sequence[str]:
    """Return the hazards of a model that a search reaches within about so many states."""
    # Most surveys are saved, and need neither the explorer nor numpy.
    from kubeproof.conformance.explore.judge import Broken
    from kubeproof.conformance.explore.liveness import NotReached
    from kubeproof.conformance.explore.whole import WholeExploration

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
