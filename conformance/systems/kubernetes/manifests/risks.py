"""Defines the Risk: something in an object that may break properties, and that the search of manifests cannot check.

It is an unmodelled use of a field or what a change takes away (`fields`), or an object that may not exist (`resolving`).
It becomes a gap of the events and properties that depend on it, unless the user accepts it.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key, Location, Origin
from kubeproof.conformance.systems.kubernetes.manifests.accepted import ANNOTATION, UNMODELLED, WITHDRAWN
from kubeproof.conformance.systems.kubernetes.manifests.left_out import NAMED_MAX, list_event_names
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Outcome
from kubeproof.conformance.systems.kubernetes.manifests.properties import PROPERTIES
from kubeproof.conformance.systems.kubernetes.manifests.traffic import HAZARDS
from kubeproof.conformance.systems.kubernetes.manifests.wiring import WIRING
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count

READINESS = ("available", "budget_kept", "rollout_ends", "drain_ends", "pods_ready")
"""The properties that depend on whether pods become ready."""
START = (*READINESS, "pods_placed", "spread_kept")
"""Those that depend on where pods go, and whether they start."""
OWN_PROPERTIES = {"Service": "available", "PodDisruptionBudget": "budget_kept", "HorizontalPodAutoscaler": "autoscalers_active"}
"""The search omits the property of such an object if it has no pods, which may be just what the risk is about."""


class Risk(NamedTuple):
    """Something in the object `ref` on which some properties depend in the given `events`, or in all if there are none."""

    ref: Ref
    location: Location | None
    text: str
    key: Hashable
    """Is equal for the same risk in another version."""
    properties: tuple[str, ...] = START
    events: tuple[str, ...] = ()
    target: Ref | None = None
    """The object that may not exist."""
    accepted_as: str = UNMODELLED

    def __str__(self) -> str:
        where = f"{self.location.file}:{self.location.line}" if self.location else ""
        return f"{where}: {self.ref}: {self.text}"


def locate(origin: Origin | None, *keys: Key) -> Location | None:
    """Return the file and line of a field."""
    return Location(origin.file, origin.find_line(*keys)) if origin else None


def make_risk(ref: Ref, location: Location | None, text: str) -> Risk:
    """Return a risk that is the same in each version in which its text is."""
    return Risk(ref, location, text, (ref, text))


def make_withdrawal(ref: Ref, location: Location | None, action: str) -> Risk:
    """Return the risk for what a change takes away. The `action` starts with a verb."""
    text = f"the change {action}, and nothing shows that the application still works"
    return make_risk(ref, location, text)._replace(accepted_as=WITHDRAWN)


def report_risks(outcome: Outcome, risks: Iterable[Risk]) -> Iterator[Gap]:
    """Yield the gap for the risks on which an outcome depends, if there are any. A user's invariant may depend on each."""
    events = list_event_names(outcome.event)
    invariants = [name for name in outcome.checked if name not in (*PROPERTIES, *WIRING, *HAZARDS)]
    relevant = []
    names = [*invariants]
    for risk in risks:
        if risk.events and events.isdisjoint(risk.events):
            continue
        affected = [name for name in risk.properties if name in (*outcome.checked, OWN_PROPERTIES.get(risk.ref.kind))]
        if affected or invariants:
            relevant.append(risk)
            names += affected
    if relevant:
        yield Gap(GapKind.UNREAD, _explain(relevant), tuple(dict.fromkeys(names)), relevant[0].location)


def _explain(risks: Sequence[Risk]) -> str:
    texts = [*map(str, risks[:NAMED_MAX])]
    if len(risks) > NAMED_MAX:
        texts.append(f"and {format_count(len(risks) - NAMED_MAX, 'other')}")
    first = risks[0]
    name = first.accepted_as
    ref = first.target or first.ref
    return (
        f'{"; ".join(texts)}. If that is intended, accept `{name}`: annotate {first.ref} with `{ANNOTATION}: "{name}: REASON"`, '
        f'or add to kubeproof.toml `accept = [{{ property = "{name}", object = "{ref.kind.lower()}/{ref.name}", '
        'reason = "REASON" }]`'
    )
