"""The earlier vocabularies of some specifications, kept only so that `check --spec` can still judge stored traces.

Each module has the sorts, the state, the actions and the safety properties that its specification had before it admitted several
leaders and late requests. Nothing here is proven or in the catalogue, and nothing here may change.
"""

from importlib import import_module

from kubeproof.models.logic.specification import Specification

NAMES = (
    *("scheduling", "filters", "conditional_binding", "replica_set", "surge", "stateful_set", "job"),
    *("ownership", "endpoints", "taint_eviction", "load_balancers"),
)
EMPTY = {"scheduling": ("by_namespace", "excludes"), "filters": ("by_namespace",)}
"""Newer relations that start empty in a trace without any newer name. Left open, they could excuse a wrong step."""


def load(name: str) -> Specification:
    """Return the earlier form of the specification with this name, which is one of NAMES."""
    spec = getattr(import_module(f"{__name__}.{name}"), name)
    assert isinstance(spec, Specification)
    return spec
