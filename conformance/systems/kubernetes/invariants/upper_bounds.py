"""Recognizes the invariants that are upper bounds on pods, such as `objects("pods").size() <= 12`.

One more pod can make such an invariant false, but never true. So if it holds while terminating pods stay, it also holds once some
of them are gone. Whatever is not recognized is no upper bound.
"""

from collections.abc import Mapping

from kubeproof.conformance.systems.kubernetes.invariants.expressions import PODS, name_operation, name_variable, split_loop
from kubeproof.conformance.systems.kubernetes.invariants.invariant import Invariant
from kubeproof.impl.apiserver.cel.syntax import Node

_SIGNS = {
    "size": (1,),
    "!_": (-1,),
    "_+_": (1, 1),
    "_-_": (1, -1),
    "_&&_": (1, 1),
    "_||_": (1, 1),
    "_<_": (-1, 1),
    "_<=_": (-1, 1),
    "_>_": (1, -1),
    "_>=_": (1, -1),
    "_?_:_": (0, 1, 1),
}
"""Whether the value of an operation rises (1) or falls (-1) with each operand. A list rises with its items, and false to true."""


def is_upper_bound(invariant: Invariant) -> bool:
    """Whether a further pod that is not among the `readyPods` can never make a resolved invariant true."""
    tree = invariant.program.tree
    lists = {name_variable(name) for name, kind in zip(invariant.names, invariant.kinds, strict=True) if kind.name == "Pod"}
    if invariant.subjects:
        lists.add(PODS)
    parents = {part: node for node in tree.walk() for part in node.parts}
    return all(_find_sign(node, parents) < 0 for node in tree.walk() if node.kind == "variable" and node.name in lists)


def _find_sign(node: Node, parents: Mapping[Node, Node]) -> int:
    """Return whether the whole expression rises or falls with the value of a node, or 0 if it may do either."""
    parent = parents.get(node)
    if parent is None:
        return 1
    position = next(number for number, part in enumerate(parent.parts) if part is node)
    return _find_own_sign(parent, position) * _find_sign(parent, parents)


def _find_own_sign(node: Node, position: int) -> int:
    operation = name_operation(node)
    if node.kind != "loop":
        signs = _SIGNS.get(operation, ())
        return signs[position] if len(signs) == len(node.parts) else 0
    parts = split_loop(node)
    if parts is None:
        return 0
    if operation in ("all", "exists"):
        return {0: -1 if operation == "all" else 1, 3: 1}.get(position, 0)  # These are the list, and the step with the test.
    return int(parts.is_filter and position == 0)
