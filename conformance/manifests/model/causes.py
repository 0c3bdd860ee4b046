"""The `Cause` of a violation, by which `verify --base` and `accept` tell a new one from a known one of the same object.

A rollout that may wait for a volume must not excuse a quota that stops every rollout. A cause has no counts, and no names of
pods, nodes, budgets or quotas, so that it stays the same if a change only scales or renames something. `search/diagnosis.py`
finds the causes in a state.

These causes are told apart:

- A pod is rejected: each resource of a quota or a LimitRange, the Pod Security level, and each webhook.
- A pod stays Pending: each minimal set of the scheduler's filters that leaves no node. Pod affinity, anti-affinity and each key
  of a spread constraint are separate filters. A larger set that replaces an old one is still old.
- A pod does not become ready: each missing object or key, a volume that is attached elsewhere, a volume on a node that the
  scheduler's filters deny the pod, a dead node, each probe, and each Service that the pod needs.
- An eviction is refused: a PDB that never allows one, a PDB that unready pods have used up, several PDBs for one pod, and a
  webhook.
- An HPA does not work: each wrong field or resource.
- A spread constraint is not met: each topology key.

`available` and `budget_kept` have no causes, and are compared only by event and object. For a workload with six or more
replicas, further causes are sought only in three worst-case orders of steps.
"""

from collections.abc import Iterable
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


def name_cause(code: str) -> str:
    """Return how an entry of `accept` names the cause in the code of a finding, such as `quota/pods`, or else nothing."""
    cause = decode_cause(code)
    return "/".join(map(quote, filter(None, (cause.reason, *cause.details)))) if cause else ""


def has_one_kind(names: Iterable[str]) -> bool:
    """Return whether one mistake may explain the causes with these names, as a quota can limit both CPU and memory."""
    return len({name.partition("/")[0] for name in names}) <= 1


def is_relaxed(code: str, former: str) -> bool:
    """Return whether it takes more of the scheduler's rules to leave no node than it did, as when one of them is loosened."""
    new = decode_cause(code)
    old = decode_cause(former)
    return bool(new and old and new.reason is old.reason is Reason.UNSCHEDULABLE and {*old.details} < {*new.details})
