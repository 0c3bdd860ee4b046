"""Taints and what tolerates them (api, core/v1/toleration.go)."""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo, remembered


class Taint(NamedTuple):
    """A taint of a node, which keeps pods away."""

    key: str
    value: str
    effect: str


UNSCHEDULABLE = Taint("node.kubernetes.io/unschedulable", "", "NoSchedule")


@remembered
def strict_taints(node: ObjectInfo) -> tuple[Taint, ...]:
    """The taints of a node that reject pods."""
    return tuple([taint for taint in _taints(node) if taint.effect in ("NoSchedule", "NoExecute")])


@remembered
def soft_taints(node: ObjectInfo) -> tuple[Taint, ...]:
    """The taints of a node that pods avoid if they can."""
    return tuple([taint for taint in _taints(node) if taint.effect == "PreferNoSchedule"])


def untolerated(pod: PodInfo, taints: Iterable[Taint]) -> frozenset[Taint]:
    """The taints that a pod does not tolerate."""
    return frozenset([taint for taint in taints if not tolerates(pod, taint)])


def tolerates(pod: PodInfo, taint: Taint) -> bool:
    """Whether one of the pod's tolerations fits the taint. Missing effects and keys fit all."""
    return any(
        each.get("effect") in (None, "", taint.effect)
        and each.get("key") in (None, "", taint.key)
        and (each.get("operator") == "Exists" or _is_equal(each, taint))
        for each in pod.spec.get("tolerations") or ()
    )


def _is_equal(toleration: dict[str, str], taint: Taint) -> bool:
    return toleration.get("operator") in (None, "", "Equal") and (toleration.get("value") or "") == taint.value


def _taints(node: ObjectInfo) -> list[Taint]:
    taints = node.spec.get("taints") or ()
    return [Taint(each["key"], each.get("value") or "", each["effect"]) for each in taints]
