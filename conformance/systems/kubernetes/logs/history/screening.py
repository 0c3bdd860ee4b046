"""Finds the invalid object that has caused an exception in a rule, or in the reconstruction of a write.

If there is none, the exception is a bug of kubeproof (objects/validity.py). The types of the API load slowly, so they are
imported only then.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.history.decoding import FIELDS
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, Object, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded, Version


def describe_invalid(objects: Iterable[tuple[str, Object | None]]) -> str:
    """Return what is wrong with the first invalid one of some decoded objects, each given with its kind, or ""."""
    from kubeproof.conformance.systems.kubernetes.objects.validity import find_stored_problem, find_type, find_type_problem

    present = [(plural, value) for plural, value in objects if value is not None]
    # A wrong type is the likelier cause, since an implementation that omits defaults does so in all of its objects.
    for find_problem in find_type_problem, partial(find_stored_problem, fields=FIELDS):
        for plural, value in present:
            api_version, kind = find_type(plural, value)
            if problem := find_problem({"apiVersion": api_version, "kind": kind} | value, api_version, kind):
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


def find_misread(writes: Iterable[Version], run_rule: Callable[[], object]) -> str:
    """Return a field of a wrong type that a rule reads in some versions, or "". The text "false", for example, is true to it."""
    from kubeproof.conformance.systems.kubernetes.objects.mistyped import guard_mistyped, list_mistyped
    from kubeproof.conformance.systems.kubernetes.objects.validity import find_type

    read: list[str] = []

    def guard(plural: str, value: Object | None) -> Object | None:
        if value is None:
            return None
        what = describe_named_object(plural, f"{namespace(value)}/{name(value)}")
        # Only plain dictionaries are searched, since reading the unknown fields of others would count against the rule.
        for wrong in list_mistyped(msgspec.json.decode(msgspec.json.encode(value)), *find_type(plural, value)):
            value = guard_mistyped(value, wrong, partial(read.append, f"{what} is invalid: {wrong.name}: {wrong.expectation}"))
        return value

    originals = [(version, version.write) for version in writes]
    try:
        for version, write in originals:
            old, new = guard(write.kind, write.old), guard(write.kind, write.new)
            if old is not write.old or new is not write.new:
                version.write = write._replace(old=old, new=new)
        read.clear()
        if any(version.write is not write for version, write in originals):
            with suppress(Unrecorded, *READ_ERRORS):
                run_rule()
    finally:
        for version, write in originals:
            version.write = write
    return read[0] if read else ""
