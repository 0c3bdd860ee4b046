"""Derives from the scenario of a search those with other budgets: a group of its faults, one fault less, or a second delay."""

from collections.abc import Iterator
from typing import cast

import msgspec
from msgspec.structs import replace

from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.larger_sizes import COUNTED_PODS
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import DELAYS, FAULTS

DEFAULTS = {FAULTS: 1, DELAYS: 1, OUTAGES: 0}
"""The budgets of a search for which the user has stated none."""
OF_CONTROL_PLANE = ("two_leaders", "outage", "lost_write")
"""The hazards to which neither the replicas of a workload nor a second delay make a difference."""
SECOND_DELAY_STATES = 6_000
"""A search with a second delay gets so many states, unless a forbidden hazard needs it. Hazards lie at a small depth."""


def group_faults(scenario: Scenario) -> list[str]:
    """Return the kinds of fault of each search. If a path can have several faults, the last search has all kinds.

    Restores and lost nodes take the most states. Apart, they have shortcuts, and do not keep the other searches small.
    """
    kinds = faults.read_faults(str(scenario.options.get("fault", faults.CRASH)))
    together = ",".join(kinds) or faults.NONE
    count = scenario.size[FAULTS]
    if not kinds or not count:
        return [together]
    etcd = str(scenario.options.get("etcd", faults.STACKED))
    restoring = [faults.RESTORE]
    if faults.loses_quorum(scenario.size["masters"], count, etcd) or msgspec.convert(scenario.plane, GivenPlane).may_lose_quorum:
        restoring.append(faults.MACHINE)
    parts = (
        [kind for kind in kinds if kind not in (*restoring, faults.NODE)],
        [kind for kind in kinds if kind in restoring],
        [kind for kind in kinds if kind == faults.NODE],
    )
    groups = [",".join(part) for part in parts if part]
    return [*groups, together] if count > 1 and len(groups) > 1 else groups


def select_faults(scenario: Scenario, group: str) -> Scenario:
    """Return a scenario with only these kinds of fault."""
    return replace(scenario, options=scenario.options | {"fault": group})


def list_lower_budgets(scenario: Scenario, *, has_stated_delays: bool) -> Iterator[dict[str, int]]:
    """Yield each budget that the user has raised, with one less."""
    for name, default in DEFAULTS.items():
        if scenario.size.get(name, 0) > default and (name != DELAYS or has_stated_delays):
            yield {name: scenario.size[name] - 1}


def add_second_delay(scenario: Scenario) -> Scenario:
    """Return a scenario with two delays, and otherwise at most the default budgets. It is only for hazards."""
    size = scenario.size | {name: min(scenario.size[name], default) for name, default in DEFAULTS.items()}
    return replace(scenario, size=size | {DELAYS: 2}, invariants={}, distinct=[])


def list_reductions(scenario: Scenario) -> list[str]:
    """Return the names of the reductions for larger sizes that a scenario has."""
    if not scenario.given.get("is_reduced"):
        return []
    return sorted(cast(Cluster, scenario.model().system).settings.reductions)


def counts_pods(scenario: Scenario) -> bool:
    """Return whether the pods of a scenario are bound as soon as they exist."""
    return COUNTED_PODS in list_reductions(scenario)
