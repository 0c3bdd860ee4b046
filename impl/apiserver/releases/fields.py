"""Finds fields by patterns such as `spec.rules.host`, which pass through lists."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.registry.pod_template import TEMPLATES
from kubeproof.impl.apiserver.strategy import Object

POD_SPECS = {"pods": "spec"} | {resource: ".".join((*path, "spec")) for resource, path in TEMPLATES.items()}
CONTAINERS = "containers|initContainers|ephemeralContainers"


class Match(NamedTuple):
    """A field that is set. Its `path` is the one that errors show, such as spec.rules[0].host."""

    path: str
    parent: Object
    name: str

    @property
    def value(self) -> Any:
        """What the field contains."""
        return self.parent[self.name]


def find_fields(value: Any, pattern: str, path: str = "") -> Iterator[Match]:
    """Yield the fields of a JSON value that match a pattern. A step may have alternatives, as in `ingress|egress`."""
    names, _, rest = pattern.partition(".")
    if isinstance(value, list):
        for number, element in enumerate(value):
            yield from find_fields(element, pattern, f"{path}[{number}]")
    elif isinstance(value, dict):
        for name in names.split("|"):
            if rest:
                yield from find_fields(value.get(name), rest, f"{path}.{name}")
            elif value.get(name) is not None:
                yield Match(f"{path}.{name}".removeprefix("."), value, name)


def find_pod_fields(value: Object | None, resource: str, pattern: str) -> Iterator[Match]:
    """Yield the matching fields in the spec of a pod, or in that of a workload's template."""
    if resource in POD_SPECS:
        yield from find_fields(value, f"{POD_SPECS[resource]}.{pattern}")
