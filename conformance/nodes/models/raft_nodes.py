"""Clusters of third-party Raft nodes within the bounds of a scenario: the model for the system `raft` with `--node`."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass
from functools import wraps
from typing import ParamSpec

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.nodes import cluster
from kubeproof.conformance.nodes.catalogue import answers_as_reference, node_of
from kubeproof.conformance.nodes.options import changed_options, options_to_explore, refuse
from kubeproof.conformance.systems.raft.model.member import CHANGE, COMPACT, TRANSFER
from kubeproof.conformance.systems.raft.model.setup import Setup

P = ParamSpec("P")

COSTS = {**cluster.COSTS, TRANSFER: "transfers", CHANGE: "changes", COMPACT: "compactions"}
NOT_HERE = ("stops", "partitions", "reads", "read_retries", "client", "symmetry", "recovery")
"""Settings that clusters of nodes do not support."""
NOT_STORED_YET = ("term_never_falls", "votes_once")
"""Promises about stored values. They do not apply to a node that writes later, since a crash may lose observed values."""


@dataclass(frozen=True, slots=True)
class NodesSetup(Setup):
    """A setup of Raft, and the implementation of its nodes. Its `bugs` are options of the node."""

    node: str = ""
    leaves_out: Collection[str] = ()


def model_of(setup: NodesSetup) -> Model:
    """Build the model of a setup. InvalidInput for settings that only the model of the reference supports."""
    refuse(setup, NOT_HERE, "clusters of nodes do not have it")
    options = options_to_explore(setup) if answers_as_reference(setup.node) else changed_options(setup)
    return cluster.model(
        node_of(setup.node, setup.members, {**options, **dict.fromkeys(setup.bugs, True)}),
        setup.members,
        setup.terms,
        {
            "proposals": setup.proposals,
            "restarts": setup.crashes,
            "heartbeats": None if setup.endless_heartbeats else setup.heartbeats,
            **{name: getattr(setup, name) for name in ("transfers", "changes", "compactions")},
            "drops": None if setup.lossy else setup.drops,
            "duplicates": setup.duplicates,
        },
        messages=setup.messages,
        leaves_out=(*setup.leaves_out, *(NOT_STORED_YET if setup.asynchronous else ())),
        costs=COSTS,
    )


def _from(setup: Callable[P, NodesSetup]) -> Callable[P, Model]:
    """Return a function with the parameters of a setup. `kubeproof explore` reads their names and defaults."""

    @wraps(setup)
    def build(*args: P.args, **kwargs: P.kwargs) -> Model:
        return model_of(setup(*args, **kwargs))

    return build


model = _from(NodesSetup)
