"""Drops the fields whose feature gates are off, as kube-apiserver does without a warning (dropDisabledFields).

The types omit these fields, so for a release that does not declare them they are unknown fields like any other.
"""

from typing import Any

from kubeproof.impl.apiserver.schema.types import Type
from kubeproof.impl.release import Release, collect_gated_fields


def drop_gated_fields(value: Any, type_: Type | None, release: Release) -> list[str]:
    """Remove them from a JSON value, and return their names."""
    gated = collect_gated_fields(release)
    if type_ is None or not gated:
        return []
    dropped = []
    if isinstance(value, list):
        for element in value:
            dropped += drop_gated_fields(element, type_.element, release)
    elif isinstance(value, dict) and type_.is_struct:
        for name in [*value]:
            if name in type_.fields:
                dropped += drop_gated_fields(value[name], type_.fields[name].type, release)
            elif f"{type_.name}.{name}" in gated:
                del value[name]
                dropped.append(name)
    return dropped
