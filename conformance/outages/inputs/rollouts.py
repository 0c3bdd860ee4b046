"""Reads how the pods of an operator get ready and are replaced, and turns a story's `roll-out` into faults.

A rollout that does not deadlock is assumed to stop the old pods in batches, which are one `pod-start` plus one `probe-period`
apart, even if the API is down at that time.
"""

import re
from collections.abc import Iterator
from math import ceil, floor

from kubeproof.conformance.outages.inputs.description import GivenOperator, GivenRollingUpdate, read_seconds
from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import Pod
from kubeproof.conformance.run.settings.configuration import Keys, reject_key

ROLL_OUT = "roll-out"


def read_pod(given: GivenOperator, replicas: int, keys: Keys) -> Pod:
    """Return the record of an operator's pods. Raises InvalidKey."""
    pod = Pod(given.ready)
    if given.probe_period is not None:
        pod = pod._replace(probe_period_s=read_seconds(given.probe_period, (*keys, "probe-period")))
        if pod.probe_period_s < 1:
            raise reject_key((*keys, "probe-period"), f"expected at least 1s, got {given.probe_period}")
    if given.strategy == "Recreate":
        return pod._replace(max_surge=0, max_unavailable=replicas)
    rolling = GivenRollingUpdate() if isinstance(given.strategy, str) else given.strategy
    surge = _count_pods(rolling.max_surge, replicas, (*keys, "strategy", "max-surge"))
    unavailable = _count_pods(rolling.max_unavailable, replicas, (*keys, "strategy", "max-unavailable"))
    if not surge and not unavailable:
        raise reject_key((*keys, "strategy"), "expected max-surge or max-unavailable to be more than 0")
    # If both are rounded to 0, one pod may be unavailable (pkg/controller/deployment/util, ResolveFenceposts).
    return pod._replace(max_surge=ceil(surge), max_unavailable=max(floor(unavailable), 0 if surge else 1))


def _count_pods(given: int | str, replicas: int, keys: Keys) -> float:
    if isinstance(given, int):
        return min(given, replicas)
    if not re.fullmatch(r"[0-9]{1,3}%", given):
        raise reject_key(keys, "expected a number of pods or a percentage, such as 1 or 25%")
    return int(given[:-1]) * replicas / 100


def is_blocked(plane: Plane, operator: str) -> bool:
    """Whether a Deployment has to keep the old leader, as its only ready pod, so that no new one gets ready."""
    pod = plane.get_pod(operator)
    return pod.ready == "leader" and pod.max_unavailable < len(plane.list_hosts(operator))


def roll_out(plane: Plane, operator: str, keys: Keys) -> Iterator[Fault]:
    """Yield the faults of a rollout whose first old pod stops at the time 0. Each new one is on the node of an old one."""
    if operator not in plane.operators:
        raise reject_key(keys, f"expected a name from `operators`, got {operator!r}")
    hosts = plane.list_hosts(operator)
    pod = plane.get_pod(operator)
    if is_blocked(plane, operator):
        yield Fault(Manner.PLANNED, (), end=0.0)  # The old leader works on.
        return
    start_s = plane.durations.pod_start
    for number, host in enumerate(hosts):
        start = number // (pod.max_surge + pod.max_unavailable) * (start_s + pod.probe_period_s)
        end = start + (start_s if pod.max_unavailable else 0.0)
        yield Fault(Manner.GRACEFUL, (host,), operator, start, end, is_relieved=pod.max_unavailable < len(hosts))
