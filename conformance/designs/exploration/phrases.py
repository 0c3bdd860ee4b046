"""The words for objects and values in the steps of users."""

import json
from typing import Any

from kubeproof.conformance.designs.exploration.samples import identify
from kubeproof.conformance.designs.exploration.values import Value
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.models.typed_store.terms import Field


def format_object(value: Object) -> str:
    """Return the kind and the name of an object, with its namespace unless that is the default."""
    kind, namespace, name = identify(value)
    return f"{kind} {name}" if namespace in ("", "default") else f"{kind} {namespace}/{name}"


def describe_assignment(field: Field, key: str | None, value: Value) -> str:
    """Return `field=value`, or `field[key]=value` for an entry of a map."""
    return f"{field.name}={quote(value)}" if key is None else f"{field.name}[{key}]={quote(value)}"


def quote(value: Any) -> str:
    """Return a value on one line."""
    if value is None:
        return "None"
    return value if isinstance(value, str) and value.isprintable() else json.dumps(value)
