"""The specifications that are part of kubeproof, by name."""

from __future__ import annotations

from importlib import import_module

from kubeproof.models.logic.specification import Specification

NAMES = (
    *("raft", "membership", "reads", "lease_reads", "mvcc", "watch", "lease", "backup", "election"),
    *("api", "admission", "scheduling", "filters", "conditional_binding"),
    *("replica_set", "surge", "rolling_update", "availability", "stateful_set", "job"),
    *("disruption", "volume_binding", "ownership"),
    *("nodes", "kubelets", "cloud", "control_plane"),
)
"""The names, in the recommended reading order."""


def load(name: str) -> Specification:
    """The specification with this name. Raises KeyError if there is none."""
    if name not in NAMES:
        raise KeyError(name)
    spec = getattr(import_module(f"kubeproof.models.{name}"), name)
    assert isinstance(spec, Specification)
    return spec
