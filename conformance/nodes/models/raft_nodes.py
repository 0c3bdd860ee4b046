"""Runs a scenario of the system `raft` on a third-party implementation, for `kubeproof explore --node`.

Such scenarios are written for the reference's model, with the options of `Setup`. This module translates them into options of
the node and budgets of the generic cluster (../cluster.py), and rejects those that only the reference supports.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass, field, replace
from functools import wraps

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.nodes import cluster
from kubeproof.conformance.nodes.catalogue import Options, create_node, query_abilities
from kubeproof.conformance.nodes.node import Node
from kubeproof.conformance.nodes.options import collect_budgets, collect_changed_options, refuse
from kubeproof.conformance.systems.raft.model.member import CHANGE, COMPACT, TRANSFER
from kubeproof.conformance.systems.raft.model.setup import Setup

FURTHER_COSTS = {TRANSFER: "transfers", CHANGE: "changes", COMPACT: "compactions"}
COSTS = cluster.COSTS | FURTHER_COSTS
UNSUPPORTED_SETTINGS = ("stops", "partitions", "reads", "read_retries", "client", "symmetry", "recovery")
"""Settings that clusters of nodes do not support."""
NEED_SYNCHRONOUS_WRITES = ("term_never_falls", "votes_once")
"""Properties of stored values. They do not apply to a node that writes later, since a crash may lose observed values."""


@dataclass(frozen=True, slots=True)
class NodesSetup(Setup):
    """A setup of Raft, and the implementation of its nodes. Its `bugs` are options of the node that are set to true."""

    node: str = ""
    leaves_out: Collection[str] = ()
    node_options: Options = field(default_factory=dict)

    def __post_init__(self) -> None:
        # Only the node knows the names of its bugs, so only the sizes are checked here.
        Setup(self.members, learners=self.learners, spares=self.spares)


def build_nodes_model(setup: NodesSetup) -> Model:
    """Build the model of a setup. InvalidInput for settings that only the model of the reference supports."""
    refuse(setup, UNSUPPORTED_SETTINGS, "clusters of nodes do not have it")
    node = create_node_for_setup(setup.node, setup, setup.bugs, setup.node_options)
    return build_cluster_model(node, setup, setup.leaves_out)


def create_node_for_setup(name: str, setup: Setup, bugs: Collection[str], own: Options) -> Node:
    """Create the nodes of an implementation with the settings of a setup, with these bugs, and with their own options."""
    changed = collect_changed_options(setup)
    abilities = query_abilities(name)
    for event, budget in FURTHER_COSTS.items():
        if event not in abilities.events:
            refuse(setup, [budget], f"{name} has no such event ({event})")
    options = {**changed, **collect_budgets(setup, abilities.options), **dict.fromkeys(bugs, True)}
    return create_node(name, setup.members, options, own)


def build_cluster_model(node: Node, setup: Setup, leaves_out: Collection[str] = ()) -> Model:
    """Build a cluster of these nodes within the bounds of a setup."""
    if setup.asynchronous or setup.apply_while_writing:
        leaves_out = (*leaves_out, *NEED_SYNCHRONOUS_WRITES)
    built = cluster.model(
        node,
        setup.members,
        setup.terms,
        {
            "proposals": setup.proposals,
            "restarts": setup.crashes,
            "heartbeats": None if setup.endless_heartbeats else setup.heartbeats,
            **{name: getattr(setup, name) for name in FURTHER_COSTS.values()},
            "drops": None if setup.lossy else setup.drops,
            "duplicates": setup.duplicates,
        },
        messages=setup.messages,
        leaves_out=leaves_out,
        costs=COSTS,
    )
    return replace(built, set_by={**built.set_by, "restarts": "crashes"})


def _make_model_function[**P](setup: Callable[P, NodesSetup]) -> Callable[P, Model]:
    """Return a function with the parameters of a setup. `kubeproof explore` reads their names and defaults."""

    @wraps(setup)
    def build(*args: P.args, **kwargs: P.kwargs) -> Model:
        return build_nodes_model(setup(*args, **kwargs))

    return build


model = _make_model_function(NodesSetup)
