"""The conditions that faults bring about, and the violations that a plan expects under them.

For example, Kubernetes does not fence a former leader, so its late writes can do harm. The `hazards` of a plan name conditions
such as `former-leader` or `stale-cache`, and so do the hazards of releases (conform/known_flaws/hazards).
"""

from collections.abc import Mapping, Sequence
from typing import Literal, NamedTuple, get_args

from kubeproof.conformance.operators.harness.inputs import CUTS, DETOURS, Fault, FaultKind

Condition = Literal["former-leader", "stale-cache", "restart", "stale-restart", "error", "stale-error", "always"]
CONDITIONS: tuple[Condition, ...] = get_args(Condition)
CONDITIONS_BY_FAULT: Mapping[FaultKind, tuple[Condition, ...]] = {
    "kill-before": ("restart",),
    "kill-after": ("restart",),
    "outage": ("restart",),
    "down": ("restart",),
    "upgrade": ("restart",),
    **dict.fromkeys(("handover", *CUTS), ("restart",)),
    "reject": ("error",),
    "lose-response": ("error",),
    "fail-read": ("error",),
    "touch": ("error",),
    "unavailable": ("error",),
    "forbidden": ("error",),
    **dict.fromkeys((*DETOURS, "foreground", "standby", "replicas"), ()),
    "next-step": ("stale-cache",),  # The request was decided on a cache without that step.
    "lag": ("stale-cache",),
    "hold": ("stale-cache",),
    "expire": ("stale-cache",),
    "stale-restart": ("stale-restart", "stale-cache", "restart"),
    # The successor starts without the memory of its predecessor, whose cache is as old as the pause.
    "pause": ("former-leader", "stale-cache", "restart"),
    "freeze": ("former-leader", "stale-cache", "restart"),
}


class ExpectedViolation(NamedTuple):
    """An entry of a plan's `hazards`: the user accepts each violation of a property `when` one of these conditions is met."""

    when: frozenset[Condition]
    effect: str
    see: str | None = None

    def is_expected(self, faults: Sequence[Fault]) -> bool:
        """Whether these faults bring about one of its conditions."""
        return bool(self.when & collect_conditions(faults))


def collect_conditions(faults: Sequence[Fault]) -> set[Condition]:
    """Return the conditions that some faults bring about."""
    met: set[Condition] = {"always"}
    for fault in faults:
        met.update(CONDITIONS_BY_FAULT[fault.kind])
    # While a lost response is handled, no event is delivered. So with two of them, the first one's event is late.
    lost = [fault for fault in faults if fault.kind == "lose-response"]
    if {"stale-cache", "error"} <= met or len(lost) > 1:
        met.add("stale-error")
    return met
