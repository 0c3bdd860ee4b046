"""Fills in the fields that a client has left out."""

from typing import Any

from kubeproof.impl.apiserver.strategy import Object


def fill(value: Object, **defaults: Any) -> None:
    """Set the fields that are missing or null."""
    for name, default in defaults.items():
        if value.get(name) is None:
            value[name] = default


def part(value: Object, name: str) -> Object:
    """An object inside of the value, which is there afterwards."""
    fill(value, **{name: {}})
    found: Object = value[name]
    return found
