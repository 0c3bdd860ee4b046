"""Tables: objects as `kubectl get` prints them (kubernetes, pkg/printers/internalversion/printers.go)."""

from collections.abc import Iterable

from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.apiserver.tables import (
    api_services,
    autoscaling,
    certificates,
    core,
    custom,
    devices,
    flow_control,
    network,
    pods,
    policies,
    storage,
    workloads,
)
from kubeproof.impl.apiserver.tables.columns import CREATED_AT, NAME, Layout
from kubeproof.impl.release import Older

API_VERSION = "meta.k8s.io/v1"
INCLUDED = ("None", "Metadata", "Object")
"""Cells that a row shows of its object."""
OTHERS: Layout = (NAME, CREATED_AT)
"""The columns of a kind that has none of its own."""
LAYOUTS: dict[tuple[str, str], Layout] = {
    **api_services.LAYOUTS,
    **autoscaling.LAYOUTS,
    **certificates.LAYOUTS,
    **core.LAYOUTS,
    **devices.LAYOUTS,
    **flow_control.LAYOUTS,
    **network.LAYOUTS,
    **pods.LAYOUTS,
    **policies.LAYOUTS,
    **storage.LAYOUTS,
    **workloads.LAYOUTS,
}
"""The columns of each kind, by its group and name."""


def table(
    kind: Kind,
    items: Iterable[Object],
    metadata: Object,
    now: str,
    include: str = "Metadata",
    *,
    has_columns: bool = True,
    api_version: str = API_VERSION,
    minor: int | None = None,
) -> Object:
    """A table with a row for each object, of which it includes one of INCLUDED.

    In a watch, only the first table has columns.
    """
    strategy = kind.strategy
    layout = custom.layout(strategy.printer_columns) if strategy.is_custom else LAYOUTS.get((kind.group, kind.name), OTHERS)
    if (kind.group, kind.name) == ("", "ServiceAccount") and Older.SECRETS_COLUMN.applies(minor):
        layout = core.ACCOUNTS_WITH_SECRETS
    rows = []
    for item in map(strategy.served, items) if strategy.is_custom else items:
        cells = {"cells": [column.cell(item, now) for column in layout]}
        conditions = {"conditions": [pods.CONDITIONS[phase]]} if (phase := _ended(kind, item)) else {}
        rows.append(cells | conditions | {"object": _included(item, include, api_version)})
    return {
        "kind": "Table",
        "apiVersion": api_version,
        "metadata": metadata,
        "columnDefinitions": [column.definition() for column in layout] if has_columns else None,
        "rows": None if layout is OTHERS and not rows else rows,
    }


def _ended(kind: Kind, item: Object) -> str | None:
    """The phase of a pod that has ended."""
    phase = item.get("status", {}).get("phase") if (kind.group, kind.name) == ("", "Pod") else None
    return phase if phase in pods.CONDITIONS else None


def _included(item: Object, include: str, api_version: str) -> Object | None:
    if include == "Object":
        return item
    if include == "Metadata":
        return {"kind": "PartialObjectMetadata", "apiVersion": api_version, "metadata": item["metadata"]}
    return None
