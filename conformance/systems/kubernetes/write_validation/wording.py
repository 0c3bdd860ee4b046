"""Puts a deviation into words, for the results of the commands that use the engine."""

import json
from collections.abc import Sequence

from kubeproof.conformance.run.text.long_values import skip_common_start
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Bound, Deviation
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import matters

VERBS = {"POST": "creates", "PUT": "updates", "PATCH": "patches", "DELETE": "deletes"}
LONGEST_VALUE = 120


def describe_deviation(deviation: Deviation) -> str:
    """Return one sentence with the write, and with what the reference does instead."""
    if not deviation.request:
        return f"{deviation.controller} does not react to this change, after which the reference {_describe(deviation.reference)}"
    written = f"{deviation.controller} {_describe(deviation.request)}"
    if not deviation.differences:
        return f"{written}, where the reference {_describe(deviation.reference) if deviation.reference else 'writes nothing'}"
    path, logged, reference = max(deviation.differences, key=matters)
    field = f"without {format_path(path)}" if logged is None else f"with {format_path(path)} {format_value(logged, reference)}"
    if reference is None:
        return f"{written} {field}, which the reference does not set"
    verb = "has" if deviation.reference == deviation.request else "leaves it"
    if isinstance(reference, Bound):
        verb = "needs"
    return f"{written} {field}, where the reference {verb} {format_value(reference, logged)}"


def format_path(path: Sequence[str]) -> str:
    """Return the path of a field, such as `spec.containers[0].image`."""
    return ".".join(path).replace(".[", "[")


def format_value(value: object, other: object = None) -> str:
    """Return a value's JSON, or "unset". Of a long one, that is the part where it starts to differ from the `other`."""
    if isinstance(value, Bound):
        return value.text
    text = "unset" if value is None else json.dumps(value, ensure_ascii=False)
    if not isinstance(other, Bound):
        text = skip_common_start(text, json.dumps(other, ensure_ascii=False), LONGEST_VALUE)
    return text if len(text) <= LONGEST_VALUE else f"{text[:LONGEST_VALUE]}..."


def _describe(request: str) -> str:
    """Turn a method and a path into a phrase such as "deletes pods default/web" or "creates pods in default"."""
    method, _, path = request.partition(" ")
    return f"{VERBS[method]} {describe_target(path)}"


def describe_target(path: str) -> str:
    """Turn a path into a phrase such as "pods default/web" or "pods in default"."""
    parts = path.split("/")[3 if path.startswith("/api/") else 4 :]
    match parts:
        case ["namespaces", namespace, plural] if plural not in ("status", "finalize"):
            return f"{plural} in {namespace}"
        case ["namespaces", namespace, plural, name, *subresource]:
            return f"{plural} {'/'.join((namespace, name, *subresource))}"
        case _:
            return "/".join(parts).replace("/", " ", 1)


def name_fields(deviation: Deviation) -> list[str]:
    """Return the fields in which a write differs, without the names of items in lists, so that they are the same in each run."""
    return sorted({".".join(step for step in each.path if not step.startswith("[")) for each in deviation.differences})
