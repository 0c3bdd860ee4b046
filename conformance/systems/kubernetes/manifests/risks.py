"""Makes the properties `unknown` that depend on something which the search of `kubeproof manifests` cannot know.

A `Risk` is an unmodelled use of a field or what a change takes away (`fields`), or an object that may not exist (`resolving`).
Unlike an owner that is `left_out`, it leaves other properties and events decided, and all violations as they are.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key, Origin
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
    location: str
    text: str
    key: Hashable
    """Is equal for the same risk in another version."""
    properties: tuple[str, ...] = START
    events: tuple[str, ...] = ()
    target: Ref | None = None
    """The object that may not exist."""
    accepted_as: str = UNMODELLED

    def __str__(self) -> str:
        return f"{self.location}: {self.ref}: {self.text}"


def locate(origin: Origin | None, *keys: Key) -> str:
    """Return the file and line of a field."""
    return f"{origin.file}:{origin.find_line(*keys)}" if origin else ""


def make_risk(ref: Ref, location: str, text: str) -> Risk:
    """Return a risk that is the same in each version in which its text is."""
    return Risk(ref, location, text, (ref, text))


def make_withdrawal(ref: Ref, location: str, action: str) -> Risk:
    """Return the risk for what a change takes away. The `action` starts with a verb."""
    text = f"the change {action}, and nothing shows that the application still works"
    return make_risk(ref, location, text)._replace(accepted_as=WITHDRAWN)


def weaken(outcome: Outcome, risks: Iterable[Risk]) -> Outcome:
    """Return an outcome in which no property holds that depends on a risk. A user's invariant may depend on any."""
    events = list_event_names(outcome.event)
    properties = dict(outcome.properties)
    invariants = properties.keys() - {*PROPERTIES, *WIRING, *HAZARDS}
    relevant = []
    for risk in risks:
        if not properties or (risk.events and events.isdisjoint(risk.events)):
            continue
        affected = [name for name in risk.properties if name in properties or name == OWN_PROPERTIES.get(risk.ref.kind)]
        if undecided := [name for name in (*affected, *invariants) if properties.get(name) is not Verdict.VIOLATED]:
            properties |= dict.fromkeys(undecided, Verdict.UNKNOWN)
        if undecided or affected:  # The violations may be accepted ones.
            relevant.append(risk)
    if not relevant:
        return outcome
    return replace(outcome, properties=properties, reasons=(*outcome.reasons, _explain(relevant)))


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
