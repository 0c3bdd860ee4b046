"""kubeproof: a formal model, a reference and a conformance harness for Kubernetes-style control planes.

Each command with a verdict, such as `check`, `failover` or `verify`, has a function of its name that returns typed results.
`serve` runs a cluster for tests, and `step` walks through a model by hand.
`operator_model` makes a model of an operator, which `explore` takes; `Model`, `Step`, `Event`, `Message` and `Property` make a
model of any other system. Bad input raises `InvalidInput`.

docs/generated/python.md lists all that is public.
"""

from __future__ import annotations

import time
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from kubeproof.conformance.explore.system import (
        Event,
        Eventually,
        JointEvent,
        Message,
        Model,
        Network,
        Property,
        Recoverable,
        Step,
        Symmetry,
    )
    from kubeproof.conformance.interactive.search import SearchResult
    from kubeproof.conformance.interactive.stepper import Position
    from kubeproof.conformance.library.conform import conform, conform_apiserver, conform_cluster, conform_elector, conform_store
    from kubeproof.conformance.library.exploring import explore, explore_all
    from kubeproof.conformance.library.failover import failover, failover_time
    from kubeproof.conformance.library.functions import check, manifests, prove, schedule, simulate
    from kubeproof.conformance.library.operators import operator
    from kubeproof.conformance.library.outcomes import (
        Bound,
        Checked,
        Compared,
        Evidence,
        Examined,
        Explored,
        Group,
        Injected,
        Outages,
        Outcome,
        Outcomes,
        Placed,
        Proved,
        Refusal,
        Replayed,
        Simulated,
        Tested,
        TestedCluster,
        TestedElector,
        TestedServers,
        TestedStore,
        Timed,
    )
    from kubeproof.conformance.library.reference import bugs, compare, interaction, replay
    from kubeproof.conformance.library.repository import verify, verify_design
    from kubeproof.conformance.library.served import serve
    from kubeproof.conformance.library.stepping import step, step_model
    from kubeproof.conformance.run.results.result import InvalidInput
    from kubeproof.conformance.run.results.verdict import Verdict
    from kubeproof.conformance.systems.kubernetes.model.operator import operator_model

IMPORTED_AT = time.time()
"""Files that are newer may differ from the code that runs."""

__all__ = [
    "Bound",
    "Checked",
    "Compared",
    "Event",
    "Eventually",
    "Evidence",
    "Examined",
    "Explored",
    "Group",
    "Injected",
    "InvalidInput",
    "JointEvent",
    "Message",
    "Model",
    "Network",
    "Outages",
    "Outcome",
    "Outcomes",
    "Placed",
    "Position",
    "Property",
    "Proved",
    "Recoverable",
    "Refusal",
    "Replayed",
    "SearchResult",
    "Simulated",
    "Step",
    "Symmetry",
    "Tested",
    "TestedCluster",
    "TestedElector",
    "TestedServers",
    "TestedStore",
    "Timed",
    "Verdict",
    "bugs",
    "check",
    "compare",
    "conform",
    "conform_apiserver",
    "conform_cluster",
    "conform_elector",
    "conform_store",
    "explore",
    "explore_all",
    "failover",
    "failover_time",
    "interaction",
    "manifests",
    "operator",
    "operator_model",
    "prove",
    "replay",
    "schedule",
    "serve",
    "simulate",
    "step",
    "step_model",
    "verify",
    "verify_design",
]

_OF_MODELS = ("Event", "Eventually", "JointEvent", "Message", "Model", "Network", "Property", "Recoverable", "Step", "Symmetry")
_DEFINED_IN = {
    **dict.fromkeys(__all__, "conformance.library.outcomes"),
    **dict.fromkeys(("failover", "failover_time"), "conformance.library.failover"),
    **dict.fromkeys(
        ("conform", "conform_apiserver", "conform_cluster", "conform_elector", "conform_store"), "conformance.library.conform"
    ),
    **dict.fromkeys(("bugs", "compare", "interaction", "replay"), "conformance.library.reference"),
    **dict.fromkeys(("verify", "verify_design"), "conformance.library.repository"),
    **dict.fromkeys(("explore", "explore_all"), "conformance.library.exploring"),
    **dict.fromkeys(("check", "manifests", "prove", "schedule", "simulate"), "conformance.library.functions"),
    **dict.fromkeys(_OF_MODELS, "conformance.explore.system"),
    "InvalidInput": "conformance.run.results.result",
    "Verdict": "conformance.run.results.verdict",
    "operator": "conformance.library.operators",
    **dict.fromkeys(("step", "step_model"), "conformance.library.stepping"),
    "Position": "conformance.interactive.stepper",
    "SearchResult": "conformance.interactive.search",
    "serve": "conformance.library.served",
    "operator_model": "conformance.systems.kubernetes.model.operator",
}


def __getattr__(name: str) -> Any:
    """Import the names only when they are used: `kubeproof --help` starts fast."""
    if name in _DEFINED_IN:
        return getattr(import_module(f"{__name__}.{_DEFINED_IN[name]}"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
