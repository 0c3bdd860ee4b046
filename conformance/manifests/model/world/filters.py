"""Finds out which of the scheduler's rules keep a pod pending.

The scheduler reports the first filter that rejects each node. That hides a later filter, and blames one that only rejects nodes
which the pod could not use anyway. So each rule is run alone here, and a cause is a minimal set of rules that leaves no node.
"""

from collections.abc import Iterator
from itertools import combinations

from kubeproof.impl.scheduler.framework import PodInfo, Profile, Snapshot, schedule

SPREAD = "PodTopologySpread"
AFFINITY = "InterPodAffinity"


def find_blocking_rules(profile: Profile, pod: PodInfo, snapshot: Snapshot, nodes: set[str]) -> list[tuple[str, ...]]:
    """Return each minimal set of rules that together reject all these nodes."""
    rejected: dict[str, set[str]] = {}
    for plugin in profile.filter:
        first = tuple([other for other in profile.pre_filter if other.name == plugin.name])
        alone = profile._replace(pre_filter=first, filter=(plugin,), post_filter=())
        for rule, variant in _split_rules(plugin.name, pod):
            if unfit := nodes - {node.name for node in schedule(alone, variant, snapshot).feasible}:
                rejected[rule] = unfit
    if AFFINITY in rejected:  # The anti-affinity of other pods also applies to a pod that has only its affinity left.
        rejected.get(name_rule(AFFINITY, "podAffinity"), set()).difference_update(rejected[AFFINITY])
    found: list[tuple[str, ...]] = []
    for size in range(len(rejected) + 1):
        for rules in combinations(sorted(rejected), size):
            is_minimal = not any({*smaller} <= {*rules} for smaller in found)
            if is_minimal and not nodes.difference(*[rejected[rule] for rule in rules]):
                found.append(rules)
    return found


def name_rule(plugin: str, part: str) -> str:
    """Return the name of one of several rules that a plugin enforces."""
    return f"{plugin}/{part}"


def _split_rules(plugin: str, pod: PodInfo) -> Iterator[tuple[str, PodInfo]]:
    """Yield each rule that a plugin enforces, with a pod that has no other."""

    def vary(**fields: object) -> PodInfo:
        return PodInfo({**pod.object, "spec": {**pod.spec, **fields}})

    affinity = dict(pod.spec.get("affinity") or {})
    if plugin == SPREAD:
        for constraint in pod.spec.get("topologySpreadConstraints") or ():
            yield name_rule(plugin, constraint["topologyKey"]), vary(topologySpreadConstraints=[constraint])
    elif plugin == AFFINITY and (near := affinity.pop("podAffinity", None)):
        yield name_rule(plugin, "podAffinity"), vary(affinity={"podAffinity": near})
        yield plugin, vary(affinity=affinity)
    else:
        yield plugin, pod
