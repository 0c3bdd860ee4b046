"""What is left out is never `holds`: an owner of pods that was not explored makes an event unknown, until a user accepts that."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.inputs.custom import LeftOut, StandIn
from kubeproof.conformance.systems.kubernetes.manifests.accepted import ANNOTATION, LEFT_OUT, Acceptance
from kubeproof.conformance.systems.kubernetes.manifests.events import parse_event
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Outcome
from kubeproof.conformance.systems.kubernetes.objects.sentences import counted, listed, named

NAMED_MAX = 3


def restrict(
    outcome: Outcome, left_out: Sequence[LeftOut], stand_ins: Sequence[StandIn], accepted: Sequence[Acceptance]
) -> Outcome:
    """Return an outcome without what it cannot claim: that a property holds, or that an inexact stand-in violates one."""
    concerned = [each for each in left_out if _depends_on(outcome.event, each)]
    if not concerned or not outcome.properties:
        return outcome
    inexact = {each.ref for each in stand_ins if any(each.owner == other.ref for other in concerned)}
    counterexamples = [each for each in outcome.counterexamples if inexact.isdisjoint(each.violation.workloads)]
    violated = {each.violation.property for each in counterexamples}
    unaccepted = find_unaccepted(concerned, accepted, outcome.event)
    rest = Verdict.UNKNOWN if unaccepted else Verdict.HOLDS
    properties = {}
    for name, verdict in outcome.properties.items():
        if name in violated or verdict is Verdict.UNKNOWN:
            properties[name] = verdict
        elif verdict is Verdict.HOLDS or unaccepted:
            properties[name] = rest
    reasons = [explain(unaccepted)] if unaccepted else []
    return replace(outcome, properties=properties, counterexamples=tuple(counterexamples), reasons=(*outcome.reasons, *reasons))


def find_unaccepted(left_out: Sequence[LeftOut], accepted: Sequence[Acceptance], event: str) -> list[LeftOut]:
    """Return what no user has accepted to be left out of an event."""
    return [each for each in left_out if not any(acceptance.covers(LEFT_OUT, event, [each.ref]) for acceptance in accepted)]


def explain(left_out: Sequence[LeftOut]) -> str:
    """Return what was not explored, and the lines that accept it."""
    by_ref = {each.ref: each for each in reversed(left_out)}
    owners = [by_ref[ref] for ref in dict.fromkeys(each.ref for each in left_out)]
    texts = [describe(each) for each in owners[:NAMED_MAX]]
    if len(owners) > NAMED_MAX:
        texts.append(counted(len(owners) - NAMED_MAX, "other"))
    names: dict[str, list[str]] = {}
    for each in owners:
        names.setdefault(each.ref.kind.lower(), []).append(each.ref.name)
    objects = [f"{kind}/{own[0] if len(own) == 1 and own[0] else '*'}" for kind, own in names.items()]
    entries = ", ".join(f'{{ property = "{LEFT_OUT}", object = "{each}", reason = "REASON" }}' for each in objects)
    return (
        f"not explored: {listed(texts)}. To accept that, annotate {'it' if len(owners) == 1 else 'each'} with "
        f'`{ANNOTATION}: "{LEFT_OUT}: REASON"`, or add to kubeproof.toml `accept = [{entries}]`'
    )


def describe(left_out: LeftOut) -> str:
    """Return an owner with its place, and why it is left out."""
    ref = left_out.ref
    place = f"{left_out.origin}: " if left_out.origin else ""
    return f"{named(ref.kind, ref.name, ref.namespace)} ({place}{left_out.reason})"


def _depends_on(event: str, left_out: LeftOut) -> bool:
    names = {name.strip() for name in re.split("[+,]", event)}
    if any(stage.versions for stage in parse_event(event)):
        names.add("rollout")  # also a bad one, one that is undone, and that of a failover
    return not left_out.events or "install" in left_out.events or not names.isdisjoint(left_out.events)
