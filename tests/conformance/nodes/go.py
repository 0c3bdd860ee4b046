"""What tests of go.etcd.io/raft need: the program, built if it can be, and scenarios of it."""

import msgspec
import pytest

from kubeproof.conformance.nodes.programs import ETCD
from kubeproof.conformance.scenarios.scenario import Scenario, load, validate_scenario

NODE = ETCD.name

needed = pytest.mark.skipif(not ETCD.is_built(), reason=str(ETCD.explain_not_built()))


def nodes_of(name: str, node: str, bugs: list[str], leaves_out: list[str], *settings: str) -> Scenario:
    """A scenario of our own Raft as one of such nodes, with their own bugs."""
    ours = load(name)
    theirs = msgspec.structs.replace(
        ours,
        system="raft-nodes",
        node=node,
        bugs=bugs,
        leaves_out=leaves_out,
        options=ours.options | {"vote_request_after_write": False},
        bug=None,
        distinct=[],
        refines=[],
    )
    return validate_scenario(name, theirs, settings)
