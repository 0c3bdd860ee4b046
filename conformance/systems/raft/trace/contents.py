"""Says how far the cluster in a trace of Raft has come, so that a result tells what it is about."""

from collections.abc import Collection, Mapping
from typing import Protocol

from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.text.english import shortened


class Progress(Protocol):
    """What each checker knows of a node."""

    term: int
    commit: int


def name_nodes(nodes: Collection[str]) -> str:
    """Return the names of some nodes, as in "nodes a and b"."""
    return f"{'node' if len(nodes) == 1 else 'nodes'} {shortened(join_names(sorted(nodes)))}"


def describe_nodes(nodes: Mapping[str, Progress]) -> str:
    """Return the names of some nodes, with their highest term and commit index."""
    term = max((node.term for node in nodes.values()), default=0)
    text = f"{name_nodes(nodes)}, up to term {term:,}"
    if commit := max((node.commit for node in nodes.values()), default=0):
        text += f" and commit index {commit:,}"
    return text
