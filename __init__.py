"""kubeproof: a formal model, a reference and a conformance harness for Kubernetes-style control planes.

`check`, `explore`, `manifests`, `prove`, `simulate` and `schedule` do what the commands of these names do, and return typed
results. `serve` runs a cluster for tests, and `operator` tests an unmodified operator with faults.
`operator_model` makes a model of an operator, which `explore` takes; `Model`, `Step`, `Event`, `Message` and `Property` make a
model of any other system. Bad input raises `InvalidInput`.

Modules that have moved are still imported by their old names: `_moved.py` says where they are.
"""

from __future__ import annotations

import time
from importlib import import_module
from typing import TYPE_CHECKING, Any

from kubeproof._moved import install_finder

if TYPE_CHECKING:
    from kubeproof.conformance.explore.system import Event, Message, Model, Network, Property, Step
    from kubeproof.conformance.library.functions import check, explore, manifests, prove, schedule, simulate
    from kubeproof.conformance.library.operators import operator
    from kubeproof.conformance.library.served import serve
    from kubeproof.conformance.run.verdict import InvalidInput
    from kubeproof.conformance.systems.kubernetes.model.operator import operator_model

IMPORTED_AT = time.time()
"""Files that are newer may differ from the code that runs."""

__all__ = [
    "Event",
    "InvalidInput",
    "Message",
    "Model",
    "Network",
    "Property",
    "Step",
    "check",
    "explore",
    "manifests",
    "operator",
    "operator_model",
    "prove",
    "schedule",
    "serve",
    "simulate",
]

_DEFINED_IN = {
    **dict.fromkeys(("check", "explore", "manifests", "prove", "schedule", "simulate"), "conformance.library.functions"),
    **dict.fromkeys(("Event", "Message", "Model", "Network", "Property", "Step"), "conformance.explore.system"),
    "operator": "conformance.library.operators",
    "serve": "conformance.library.served",
    "InvalidInput": "conformance.run.verdict",
    "operator_model": "conformance.systems.kubernetes.model.operator",
}


def __getattr__(name: str) -> Any:
    """Import the names only when they are used: `kubeproof --help` starts fast."""
    if name in _DEFINED_IN:
        return getattr(import_module(f"{__name__}.{_DEFINED_IN[name]}"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


install_finder()
