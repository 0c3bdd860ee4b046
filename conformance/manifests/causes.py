"""The `Cause` of a violation, by which `verify --base` tells a new one from an old one of the same object.

A rollout that may wait for a volume must not excuse a quota that stops every rollout. A cause has no counts, and no names of
pods, nodes, budgets or quotas, so that it stays the same if a change only scales or renames something. `search/diagnosis.py`
finds the causes in a state.
"""

from __future__ import annotations

from enum import StrEnum, auto
from typing import NamedTuple
from urllib.parse import quote, unquote

CAUSE_PREFIX = "cause:"


class Reason(StrEnum):
    """The kinds of causes."""

    ADMISSION = auto()
    QUOTA = auto()
    WEBHOOK = auto()
    MISSING_OBJECT = auto()
    UNSCHEDULABLE = auto()
    """Its details are a minimal set of the scheduler's rules that leave no node."""
    VOLUME_ATTACHED = auto()
    DEAD_NODE = auto()
    CONTAINER = auto()
    PROBE = auto()
    DEPENDENCY = auto()
    SEVERAL_BUDGETS = auto()
    STRICT_BUDGET = auto()
    """The budget allows no eviction even if all its pods are ready."""
    SPENT_BUDGET = auto()
    SKEW = auto()
    CONTROL_PLANE = auto()
    FIELD = auto()
    CONTROLLER = auto()
    """No pod waits, and yet the workload's controller does not continue."""


class Cause(NamedTuple):
    """Why a pod, an eviction or a rollout waits, or which field is wrong."""

    reason: Reason
    details: tuple[str, ...] = ()

    @property
    def code(self) -> str:
        """The code of a finding with this cause."""
        return CAUSE_PREFIX + ",".join(map(quote, (self.reason, *self.details)))


def decode_cause(code: str) -> Cause | None:
    """Return the cause in the code of a finding, if it has one."""
    if not code.startswith(CAUSE_PREFIX):
        return None
    reason, *details = map(unquote, code.removeprefix(CAUSE_PREFIX).split(","))
    return Cause(Reason(reason), tuple(details))


def is_relaxed(code: str, former: str) -> bool:
    """Return whether it takes more of the scheduler's rules to leave no node than it did, as when one of them is loosened."""
    new = decode_cause(code)
    old = decode_cause(former)
    return bool(new and old and new.reason is old.reason is Reason.UNSCHEDULABLE and {*old.details} < {*new.details})
