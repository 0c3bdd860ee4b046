"""The parameters of a sweep, which determine each of its branches."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import msgspec

from kubeproof.conformance.run.replay.simulation import ALL_FAULTS, require_between
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.failures import SWEEP
from kubeproof.conformance.sweep.faults import KINDS, STORY
from kubeproof.conformance.sweep.given import Given
from kubeproof.conformance.sweep.moments import ALL, MOMENTS
from kubeproof.conformance.systems.kubernetes.simulation.plan import MASTERS_MAX, TOPOLOGIES
from kubeproof.conformance.systems.kubernetes.simulation.rivals import WORKLOADS
from kubeproof.impl.release import DEFAULT_RELEASE, Release

NODES_MIN = 2
"""Rival schedulers need a choice, and a rollout needs room for its new pod."""
NODES_MAX = 10


@dataclass(frozen=True, slots=True)
class Plan:
    """A cluster, its workload, and the kinds of fault to try."""

    masters: int
    nodes: int
    seed: int
    """It chooses the schedule: the latency of each message, and who wins the elections."""
    apply_ms: int
    """How long a member of etcd takes to apply a committed entry. With 0, it does so in the step that commits it."""
    workload: str
    faults: tuple[str, ...]
    topology: str
    moments: str
    release: Release
    given: Given | None
    """The user's cluster and workload, in place of the built-in ones."""
    invariants: Mapping[str, Any]

    @property
    def name(self) -> str:
        """What the users do."""
        return self.given.name if self.given else self.workload


def make_plan(
    masters: int = 3,
    nodes: int = 2,
    seed: int = 1,
    apply_ms: int = 0,
    workload: str = "creation",
    fault: str = ALL_FAULTS,
    topology: str = "stacked",
    moments: str = ALL,
    release: Release = DEFAULT_RELEASE,
    given: Mapping[str, Any] = {},
    invariants: Mapping[str, Any] = {},
) -> Plan:
    """Return the plan for the validated sizes and options of a scenario. Raises InvalidInput."""
    require_between("nodes", nodes, NODES_MIN, NODES_MAX)
    named = fault.split(",")
    faults = tuple(kind for kind in KINDS if kind in named or ALL_FAULTS in named)
    if not given:
        return Plan(masters, nodes, seed, apply_ms, workload, faults, topology, moments, release, None, invariants)
    try:
        own = msgspec.convert(given, Given)
    except msgspec.ValidationError as error:
        raise InvalidInput("given", None, str(error)) from None
    names = own.plane.names
    faults = (*(faults if own.has_single_faults else ()), *((STORY,) if own.stories else ()))
    topology = "external" if names.members else "stacked"
    return Plan(
        len(names.masters), len(names.nodes), seed, apply_ms, workload, faults, topology, moments, release, own, invariants
    )


vars(make_plan).update(
    choices={"workload": (*WORKLOADS,), "fault": (*KINDS, ALL_FAULTS), "topology": TOPOLOGIES, "moments": (*MOMENTS,)},
    may_be_mixed=("fault",),
    names_failures=("fault",),
    failure_engine=SWEEP,
    sizes_max={"masters": MASTERS_MAX, "nodes": NODES_MAX, "seed": 999_999_999},
)
