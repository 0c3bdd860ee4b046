"""The events that `kubeproof manifests` can explore, and the parser of `--event`.

An *event* is something that happens to a cluster after the installation, such as a rollout, a drain or the loss of a zone.
Events can be combined: `rollout+drain` happen concurrently, and `bad_rollout,undo` one after the other. `parse_event` turns
such an expression into a sequence of `Stage`s, which always starts with the installation.
"""

import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.failures import (
    MANIFESTS,
    SEARCH,
    SWEEP,
    explain_unknown_failure,
    find_failure,
    find_id,
    name_failure,
)

EVENTS = {
    "install": "The workloads are created in an empty cluster; the pods of a dump start in their recorded state.",
    "rollout": "Every workload gets a new template, as by `kubectl rollout restart`; with --from, the new version is applied.",
    "next_rollout": "Like rollout, but with --from it starts after the change, so it shows what that does to later rollouts.",
    "bad_rollout": "Every workload gets a new template whose pods never become ready.",
    "undo": "Every workload gets back the template that it had before the last rollout.",
    "drain": "Any one node is cordoned, and its pods are evicted, except those of DaemonSets. It stays cordoned.",
    "upgrade": "Nodes are drained and uncordoned one by one, in any order. No drain waits for replacements to become ready.",
    "node_loss": "Any one node fails permanently.",
    "zone_loss": "All nodes of any one zone fail permanently.",
    "scale": "Every autoscaler scales its workload to maxReplicas, and at any later time to any lower number that it allows.",
    "failover": "The leader of the scheduler or controller manager is lost after any write, and its successor is late or stale.",
}
DEFAULT_EVENTS = ("install", "rollout", "drain", "upgrade", "node_loss", "zone_loss")
DEFAULT_EVENTS_OF_CHANGE = tuple(dict.fromkeys(["rollout", *DEFAULT_EVENTS, "next_rollout"]))
"""The default events with `--from`. The rollout, which applies the change, comes first."""
FAULTS = ("drain", "upgrade", "node_loss", "zone_loss")
"""The events that take nodes away."""


class Version(NamedTuple):
    """A version of all workloads. Rollouts are numbered from 1."""

    number: int
    is_bad: bool = False


INSTALLED = Version(0)
EARLIER = Version(-1)
"""The version of those pods in a dump that an unfinished rollout has not yet replaced."""


class Stage(NamedTuple):
    """Events that happen concurrently. A stage starts when the previous one has converged."""

    name: str
    events: tuple[str, ...] = ()
    versions: tuple[Version, ...] = ()
    """The versions that the stage applies, in order."""

    @property
    def is_upgrade(self) -> bool:
        """Whether it ends with a version that can be rolled out."""
        return bool(self.versions) and not self.versions[-1].is_bad

    @property
    def has_races(self) -> bool:
        """Whether something else may remove pods during evictions, so that the stale status of a budget allows one too many."""
        return len(self.events) > 1 and not {"drain", "upgrade"}.isdisjoint(self.events)


INSTALL = Stage("install")
PARTS_MAX = 100
PART = re.compile(r"[^+,\s]+")


def parse_event(text: str) -> tuple[Stage, ...]:
    """Return the stages of an event, of which the first is the installation. Raises InvalidInput."""
    stages = [INSTALL]
    history = [INSTALLED]
    rollouts = 0
    parts = [[name.strip() for name in part.split("+")] for part in generalize_event(text).split(",")]
    if sum(map(len, parts)) > PARTS_MAX:
        raise InvalidInput("--event", None, f"expected at most {PARTS_MAX} events in one, got {sum(map(len, parts)):,}")
    if parts[0] == ["install"]:
        del parts[0]
    for names in parts:
        if "install" in names:
            raise InvalidInput("--event", None, _explain_misplaced_install(names))
        versions = []
        for name in names:
            _require_known(name)
            if name in ("rollout", "bad_rollout"):
                rollouts += 1
                history.append(Version(rollouts, is_bad=name == "bad_rollout"))
                versions.append(history[-1])
            elif name == "undo":
                if len(history) < 2:
                    raise InvalidInput("--event", None, "expected a rollout before undo, as in bad_rollout,undo")
                history.append(history[-2])
                versions.append(history[-1])
        if {*names} == {"failover"}:  # An idle leader writes nothing, so a failover alone is explored during a rollout.
            rollouts += 1
            history.append(Version(rollouts))
            versions.append(history[-1])
        stages.append(Stage("+".join(names), tuple(names), tuple(versions)))
    return tuple(stages)


def generalize_event(event: str) -> str:
    """Return an event with rollout in the place of next_rollout. They take the same steps, from different versions."""
    return resolve_aliases(event).replace("next_rollout", "rollout")


def resolve_aliases(event: str) -> str:
    """Return an event with the ids that results have for its parts."""
    return PART.sub(lambda part: find_id(MANIFESTS, part[0]), event)


def name_event(event: str) -> str:
    """Return the event of a result with the names that all commands have for its failures."""
    return PART.sub(lambda part: name_failure(MANIFESTS, part[0]), event)


def includes_any(stages: Sequence[Stage], events: Iterable[str]) -> bool:
    """Whether some stages have all parts of one of the events, as `rollout+drain` has those of `drain`."""

    def list_parts(event: Sequence[Stage]) -> set[str]:
        return {name for stage in event for name in stage.events} or {INSTALL.name}

    return any(list_parts(parse_event(event)) <= list_parts(stages) for event in events)


def applies_change(event: str) -> bool:
    """Whether an event has a rollout that applies the new version. All other events start from that version."""
    names = [name.strip() for name in re.split("[+,]", event)]
    return "rollout" in names or any({*stage.events} == {"failover"} for stage in parse_event(event))


def _explain_misplaced_install(names: Sequence[str]) -> str:
    """Name what can try the other events of a stage while a workload is created, or else the nearest event.

    A sweep comes first, since it can create any workload. Raises InvalidInput if the nearest event would be unknown.
    """
    message = "expected install alone or first, as in install,drain"
    others = [name for name in names if name != "install"]
    if not others:
        return message
    failures = [*filter(None, map(find_failure, others))]
    if fault := next((kind.name for kind in failures if SWEEP in kind.ids), None):
        sweep = f"kubeproof explore sweep FILE --workload creation --faults {fault}"
        return f"{message}; to try {fault} while a workload is created, run `{sweep}`"
    if fault := next((kind.name for kind in failures if SEARCH in kind.ids), None):
        search = f"kubeproof failover FILE --search --set workload=creation fault={fault}"
        message += f"; to try {fault} while a workload is created, run `{search}`, which needs pods that cannot share a node"
        return f"{message}; otherwise {_name_nearest(others)}" if EVENTS.keys() >= {*others} else message
    for name in others:
        _require_known(name)
    return f"{message}; no command tries {'+'.join(others)} while a workload is created, and {_name_nearest(others)}"


def _name_nearest(names: Sequence[str]) -> str:
    """Offer some events together with a rollout, which creates pods as an installation does."""
    has_rollout = not {"rollout", "bad_rollout"}.isdisjoint(names)
    event = "+".join(names if has_rollout else ["rollout", *names])
    return f"the nearest is `kubeproof manifests FILE --event {event}`, in which a rollout creates the pods"


def _require_known(name: str) -> None:
    if name not in EVENTS:
        raise InvalidInput("--event", None, explain_unknown_failure(MANIFESTS, name, [*EVENTS]))
