"""Finds the invalid object that has caused an exception in a rule, or in the reconstruction of a write.

If there is none, the exception is a bug of kubeproof (objects/validity.py). The types of the API load slowly, so they are
imported only then.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.history.decoding import FIELDS
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, namespace


def describe_invalid(objects: Iterable[tuple[str, Object | None]]) -> str:
    """Return what is wrong with the first invalid one of some decoded objects, each given with its kind, or ""."""
    from kubeproof.conformance.systems.kubernetes.objects.validity import find_stored_problem, find_type

    for plural, value in objects:
        if value is None:
            continue
        api_version, kind = find_type(plural, value)
        problem = find_stored_problem({"apiVersion": api_version, "kind": kind} | value, api_version, kind, FIELDS)
        if problem:
            return f"{describe_named_object(plural, f'{namespace(value)}/{name(value)}')} is invalid: {problem}"
    return ""


def describe_invalid_body(outcomes: Iterable[Outcome]) -> str:
    """Return what is wrong with the first invalid body of some updates and patches, or ""."""
    from kubeproof.conformance.systems.kubernetes.objects.validity import find_body_problem

    for outcome in outcomes:
        method = {"update": "PUT", "patch": "PATCH"}.get(outcome.request.verb)
        if not method or not outcome.sent:
            continue
        if problem := find_body_problem(method, outcome.resource, outcome.request.subresource, _decode(outcome.sent)):
            return f"a write of {describe_named_object(outcome.resource, outcome.name)} is invalid: {problem}"
    return ""


def _decode(content: bytes) -> Any:
    try:
        return msgspec.json.decode(content)
    except DECODING_ERRORS:
        return None
