"""The order in which a controller gives up pods: first those whose loss costs least (pkg/controller/controller_utils.go)."""

import re
from bisect import insort
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from functools import cmp_to_key
from math import log2

from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import seconds
from kubeproof.impl.controllers.pods import is_ready, phase, ready_since
from kubeproof.impl.controllers.ties import Pick

COST = "controller.kubernetes.io/pod-deletion-cost"
VALID_COST = re.compile("0|[1-9][0-9]*|-[0-9]+")
PHASES = ("Pending", "Unknown", "Running")


def by_loss(pods: Iterable[Object], crowds: Counter[str], now: float) -> list[Object]:
    """The pods of a ReplicaSet, those first that are to be deleted first. The first difference decides:

    1. not bound to a node
    2. pending, then unknown, then running
    3. not ready
    4. a lower pod-deletion-cost
    5. on a node with a larger crowd: the active pods of all ReplicaSets of the same Deployment
    6. ready for a shorter time
    7. more restarts
    8. younger

    Ages are compared by the logarithm of their nanoseconds. If it is equal for different ages, the uid decides, which is random:
    so of pods of similar age not always the youngest goes, and 7 decides only between pods that became ready in the same second.
    """

    def compare(one: Object, other: Object) -> int:
        return (
            _compare_state(one, other)
            or _cost(one) - _cost(other)
            or crowds[other["spec"].get("nodeName", "")] - crowds[one["spec"].get("nodeName", "")]
            or _has_ready_time(one) - _has_ready_time(other)
            or _compare_age(one, other, ready_since(one), ready_since(other), now)
            or _restarts(other) - _restarts(one)
            or _compare_age(one, other, _created(one), _created(other), now)
        )

    return _sort([*pods], compare)


def _sort(pods: list[Object], compare: Callable[[Object, Object], int]) -> list[Object]:
    """Sort in the same way on each version of Python, so that a seed gives the same Run.

    As in Kubernetes, the comparison is not transitive: uids decide some pairs, and restarts or ages others. So the order depends
    on the algorithm. This is that of Python 3.11 for short lists: the ordered start stays, and the other pods are inserted.
    """
    is_descending = len(pods) > 1 and compare(pods[1], pods[0]) < 0
    end = 2
    while end < len(pods) and (compare(pods[end], pods[end - 1]) < 0) == is_descending:
        end += 1
    ordered = pods[:end]
    if is_descending:
        ordered.reverse()
    for pod in pods[end:]:
        insort(ordered, pod, key=cmp_to_key(compare))
    return ordered


def least_missed(pods: Iterable[Object], crowds: Counter[str], now: float, count: int, pick: Pick) -> list[Object]:
    """The first `count` pods by loss. Of those that differ only in ages and restarts, `pick` takes the last ones."""
    ordered = by_loss(pods, crowds, now)
    ranks = [(_state(pod), _cost(pod), crowds[pod["spec"].get("nodeName", "")]) for pod in ordered]
    certain = ranks.index(ranks[count - 1])
    tied = [pod for pod, rank in zip(ordered, ranks, strict=True) if rank == ranks[certain]]
    return [*ordered[:certain], *pick(tied, count - certain)]


def by_progress(pods: Iterable[Object]) -> list[Object]:
    """The pods of a Job, those first that have done the least. Neither costs nor nodes count, and ages are compared exactly."""

    def rank(pod: Object) -> tuple[object, ...]:
        return *_state(pod), _has_ready_time(pod), -(ready_since(pod) or 0), -_restarts(pod), -_created(pod)

    return sorted(pods, key=rank)


def _state(pod: Object) -> tuple[bool, int, bool]:
    return bool(pod["spec"].get("nodeName")), PHASES.index(phase(pod)) if phase(pod) in PHASES else 0, is_ready(pod)


def _has_ready_time(pod: Object) -> bool:
    """Whether a pod says since when it is ready. One that does not counts as the most recent (afterOrZero)."""
    return bool(ready_since(pod))


def _compare_state(one: Object, other: Object) -> int:
    first, second = _state(one), _state(other)
    return (first > second) - (first < second)


def _cost(pod: Object) -> int:
    """The cost that a user gives, 0 if it is none."""
    text = (pod["metadata"].get("annotations") or {}).get(COST, "")
    return int(text) if VALID_COST.fullmatch(text) and -(2**31) <= int(text) < 2**31 else 0


def _compare_age(one: Object, other: Object, first: float | None, second: float | None, now: float) -> int:
    if first is None or second is None or first == second:
        return 0
    if difference := _magnitude(now - first) - _magnitude(now - second):
        return difference
    return -1 if one["metadata"]["uid"] < other["metadata"]["uid"] else 1


def _magnitude(age_s: float) -> int:
    return int(log2(age_s * 1e9)) if age_s > 0 else -1


def _created(pod: Object) -> float:
    return seconds(pod["metadata"]["creationTimestamp"])


def _restarts(pod: Object) -> int:
    """The restarts of the container that has restarted most often; those of sidecars decide between equal ones."""
    status = pod.get("status", {})
    sidecars = {each["name"] for each in pod["spec"].get("initContainers") or () if each.get("restartPolicy") == "Always"}
    own = _most(status.get("containerStatuses") or ())
    return own * 2**32 + _most([each for each in status.get("initContainerStatuses") or () if each["name"] in sidecars])


def _most(statuses: Sequence[Object]) -> int:
    return max((each.get("restartCount", 0) for each in statuses), default=0)
