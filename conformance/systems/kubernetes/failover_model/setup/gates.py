"""The feature gates that change a failover, for a cluster that does not have the defaults of its release."""

from dataclasses import dataclass
from typing import Any, cast

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.election.coordinated_time import GATE as COORDINATED
from kubeproof.impl.release import Behaviour, Release

(WATCH_LIST,) = Behaviour.SCHEDULER_STARTS_CONSISTENTLY.value.gates
CONSISTENCY = Behaviour.OWN_WRITES_AWAITED.value.gates
"""One gate for each controller that creates pods."""
GATES = (WATCH_LIST, *CONSISTENCY)
_POD_OWNERS = {
    "replicasets": "ReplicaSet",
    "deployments": "ReplicaSet",
    "statefulsets": "StatefulSet",
    "daemonsets": "DaemonSet",
    "jobs": "Job",
    "cronjobs": "Job",
}


@dataclass(frozen=True)
class _Gated:
    """Stands in for a release, from which it differs in some behaviours. Components only ask what it `has`."""

    release: Release
    toggled: frozenset[Behaviour]

    def has(self, behaviour: Behaviour) -> bool:
        return self.release.has(behaviour) != (behaviour in self.toggled)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):  # pickle looks for its hooks before the fields exist.
            raise AttributeError(name)
        return getattr(self.release, name)


def disable(release: Release, behaviour: Behaviour) -> Release:
    """Return a release as it behaves without the gate of a behaviour."""
    return cast(Release, _Gated(release, frozenset([behaviour]))) if release.has(behaviour) else release


def name_consistency_gate(collection: str) -> str:
    """Return the gate of the controller that creates the pods of a kind of workload."""
    return f"StaleControllerConsistency{_POD_OWNERS[collection]}"


def apply_gates(release: Release, text: str, collection: str) -> Release:
    """Return a release as it behaves for a kind of workload, with gates such as `WatchListClient=true`. Raises InvalidInput."""
    behaviours = {
        WATCH_LIST: Behaviour.SCHEDULER_STARTS_CONSISTENTLY,
        name_consistency_gate(collection): Behaviour.OWN_WRITES_AWAITED,
    }
    toggled = set()
    for entry in filter(None, text.split(",")):
        name, _, value = entry.partition("=")
        if name not in (*GATES, COORDINATED):
            raise InvalidInput("options.feature_gates", None, explain_unknown_value(name, (*GATES, COORDINATED)))
        if value not in ("true", "false"):
            raise InvalidInput("options.feature_gates", None, f"expected {name}=true or {name}=false, got {entry!r}")
        if name == COORDINATED:
            problem = f"expected {name} only in a plain `kubeproof failover --search`, as its election is a search of its own"
            raise InvalidInput("options.feature_gates", None, problem)
        if name in behaviours and release.has(behaviours[name]) != (value == "true"):
            toggled.add(behaviours[name])
    return cast(Release, _Gated(release, frozenset(toggled))) if toggled else release
