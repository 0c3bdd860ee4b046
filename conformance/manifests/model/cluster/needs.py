"""Parses and validates the annotation `kubeproof.io/ready-when`, which declares what a pod's readiness depends on.

Manifests do not reveal what a readiness probe tests, so `kubeproof manifests` assumes that every running pod becomes ready.
With this annotation, users can state conditions instead, which are called the pod's *needs*:

    leader                    only the leader among the workload's pods is ready
    quorum, quorum N          a majority, or N, of the workload's pods must run
    service [NAMESPACE/]NAME  that Service must have an endpoint

The search evaluates them in `model/steps/probing.py`, and so finds rollouts and drains that deadlock.
"""

import re
from collections.abc import Iterator, Sequence
from difflib import get_close_matches
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import quote_value
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.node.stand_in import is_setting

ANNOTATION = "kubeproof.io/ready-when"
CONDITION = re.compile(r"leader|quorum(?: +(?P<size>[1-9][0-9]{0,8}))?|service +(?:(?P<namespace>[\w-]+)/)?(?P<name>[\w-]+)")
DECLARING = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet")
MAJORITY = -1


class Needs(NamedTuple):
    """All that has to be true for a running pod to be ready."""

    is_leader_only: bool = False
    quorum: int = 0
    """So many pods of its workload have to run, itself included, or the MAJORITY of the replicas."""
    services: tuple[Ref, ...] = ()
    """The Services that must each have an endpoint."""


NO_NEEDS = Needs()


def find_needs(workload: Json, template: Json) -> Needs:
    """Return the needs of the pods of a template. Its annotation replaces that of the workload. Raises InvalidInput."""
    annotations = (workload["metadata"].get("annotations") or {}) | (template.get("metadata", {}).get("annotations") or {})
    if workload["kind"] not in DECLARING or ANNOTATION not in annotations:
        return NO_NEEDS
    try:
        return _parse(annotations[ANNOTATION], workload["metadata"]["namespace"])
    except ValueError as error:  # Only the objects of a Run come here without validate_needs.
        raise InvalidInput(str(make_ref(workload)), None, f"{ANNOTATION}: {error}") from None


def validate_needs(objects: Sequence[Found], others: Sequence[Found]) -> None:
    """Raise InvalidInput at the line of the first annotation that is wrong. It may also name a Service among the `others`."""
    services = [other.ref for other in (*objects, *others) if other.kind.name == "Service"]
    for found in objects:
        # Controllers copy annotations to what they create.
        if found.origin is None or found.value["metadata"].get("ownerReferences"):
            continue
        for keys, text in _find_similar_annotations(found.value):
            if problem := _find_problem(found, keys[-1], text, services):
                raise found.origin.make_error(f"{found.ref}: {keys[-1]}: {problem}", *keys)


def _find_similar_annotations(value: Json, keys: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield the path and value of each annotation that is named like ours, in an object and its templates."""
    for name, text in value.get("metadata", {}).get("annotations", {}).items():
        if get_close_matches(name, [ANNOTATION], cutoff=0.85) and not is_setting(name):
            yield (*keys, "metadata", "annotations", name), text
    for field in ("template", "jobTemplate"):
        if template := value.get("spec", {}).get(field):
            yield from _find_similar_annotations(template, (*keys, "spec", field))


def _find_problem(found: Found, name: str, text: str, services: Sequence[Ref]) -> str:
    if name != ANNOTATION:
        return f"unknown annotation, did you mean {ANNOTATION}?"
    if found.kind.name not in DECLARING:
        return "expected it on a Deployment, StatefulSet, DaemonSet or ReplicaSet, or on its pod template"
    try:
        needs = _parse(text, found.ref.namespace)
    except ValueError as error:
        return str(error)
    if needs.quorum == MAJORITY and found.kind.name == "DaemonSet":
        return "expected quorum N, since a DaemonSet has no replicas"
    for needed in needs.services:
        if needed not in services:
            hint = suggest_similar(needed.name, [service.name for service in services if service.namespace == needed.namespace])
            return f"expected a Service of the input, got {needed.namespace}/{needed.name}{hint}"
    return ""


def _parse(text: str, namespace: str) -> Needs:
    """Parse a list of conditions that is separated by commas or line breaks. Raises ValueError."""
    needs = NO_NEEDS
    for part in map(str.rstrip, re.split(r"(?:\n\s*+,?|,)\s*", text.strip())):
        found = CONDITION.fullmatch(part)
        if not found:
            raise ValueError(f"expected leader, quorum, quorum N or service [NAMESPACE/]NAME, got {quote_value(part)}")
        if part == "leader":
            needs = needs._replace(is_leader_only=True)
        elif found["name"]:
            needs = needs._replace(services=(*needs.services, Ref("Service", found["namespace"] or namespace, found["name"])))
        elif needs.quorum:
            raise ValueError("expected one quorum, got two")
        else:
            needs = needs._replace(quorum=int(found["size"] or MAJORITY))
    return needs
