"""Owners of the number of replicas, in a workload and in its scale (apimachinery, pkg/util/managedfields/scalehandler.go).

Those who have updated the number lose it whenever somebody scales, and get an entry of its own if they keep it. The entry looks
like their other one and replaces it, or is replaced by it, with the next write. This is how the real server does it.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from kubeproof.impl.apiserver.managed_fields.field_sets import FieldSet, difference, intersection
from kubeproof.impl.apiserver.managed_fields.managers import Owned, decoded, encoded

Entries = Iterable[Mapping[str, Any]]
REPLICAS: FieldSet = {"f:spec": {"f:replicas": {}}}
"""The field of a scale."""


def entries_of_scale(entries: Entries, replicas: FieldSet, version: str) -> list[dict[str, Any]]:
    """The entries of a scale in a version, from those of its workload, which has the number in the field `replicas`."""
    managers = decoded(entries).items()
    return encoded(
        {each: Owned(REPLICAS, version, owned.time) for each, owned in managers if intersection(owned.fields, replicas)}
    )


def entries_of_workload(entries: Entries, of_scale: Entries, replicas: FieldSet, version: str) -> list[dict[str, Any]]:
    """The entries of a workload in a version after its scale was changed."""
    managers, scaling = decoded(entries), decoded(of_scale)
    result = {}
    for manager, owned in managers.items():
        if manager in scaling or not intersection(owned.fields, replicas):
            result[manager] = owned
            scaling.pop(manager, None)
        elif rest := difference(owned.fields, replicas):
            result[manager] = owned._replace(fields=rest)
    return encoded(result | {manager: Owned(replicas, version) for manager in scaling})
