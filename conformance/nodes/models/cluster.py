"""The model of a third-party Raft cluster as a scenario configures it: an implementation's name, sizes and fault budgets.

`kubeproof explore` passes a scenario's options as the arguments of `model`. That looks up the adapter by name, and lets
../cluster.py build the model. Unlike `raft_nodes`, it can model FIFO connections that break, as libraries on TCP have them.
"""

from collections.abc import Collection

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.nodes import cluster
from kubeproof.conformance.nodes.catalogue import Options, create_node, query_abilities
from kubeproof.conformance.nodes.options import collect_budgets
from kubeproof.conformance.systems.raft.model.setup import Setup


def model(
    node: str,
    members: int = 3,
    terms: int = 2,
    candidates: int = 0,
    proposals: int = 0,
    restarts: int = 0,
    heartbeats: int = 0,
    capacity: int = 0,
    breaks: int = 0,
    messages: int = 4,
    drops: int = 0,
    duplicates: int = 0,
    command_bytes: int = 0,
    batch_bytes: int = 0,
    *,
    leaves_out: Collection[str] = (),
    bugs: Collection[str] = (),
    node_options: Options | None = None,
    recovery: bool = False,
    symmetry: bool = False,
) -> Model:
    """Build a cluster; see nodes/cluster.py. Heartbeats are unlimited if `heartbeats` is 0, and with `recovery`.

    Without heartbeats no leader can commit. `command_bytes` is the size of a client's command, `batch_bytes` that of a batch of
    entries; 0 is the default of the implementation. `bugs` are options of the node that are set to true.
    """
    endless = recovery or not heartbeats
    options = {name: size for name, size in (("command_bytes", command_bytes), ("batch_bytes", batch_bytes)) if size}
    setup = Setup(members, terms, proposals, restarts, heartbeats, endless_heartbeats=endless)
    options |= collect_budgets(setup, query_abilities(node).options)
    return cluster.model(
        create_node(node, members, options | dict.fromkeys(bugs, True), node_options),
        members,
        terms,
        {
            "proposals": proposals,
            "restarts": restarts,
            "heartbeats": None if endless else heartbeats,
            "breaks": breaks,
            "drops": drops,
            "duplicates": duplicates,
        },
        candidates=candidates,
        capacity=capacity,
        messages=messages,
        leaves_out=leaves_out,
        recovery=recovery,
        symmetry=symmetry,
    )
