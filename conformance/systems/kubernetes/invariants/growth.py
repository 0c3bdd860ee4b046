"""Recognizes expressions that further pods cannot make false, so that it is enough to evaluate them for the fewest pods."""

from kubeproof.conformance.systems.kubernetes.invariants.expressions import PODS, READY_PODS, name_operation, name_variable
from kubeproof.conformance.systems.kubernetes.invariants.invariant import Invariant
from kubeproof.impl.apiserver.cel.syntax import Node


def survives_more_pods(invariant: Invariant) -> bool:
    """Whether a resolved invariant that is true of some pods cannot be false if there are further ones."""
    # `_lists_pods` would take another name of that kind, as in objects("pod"), for a list that never changes.
    names = {name for name, kind in zip(invariant.names, invariant.kinds, strict=True) if kind.name == "Pod"}
    return names <= {"pods"} and _survives(invariant.program.tree)


def _survives(node: Node) -> bool:
    """Whether further pods cannot make a condition false."""
    if _is_fixed(node):
        return True
    parts = node.parts
    match name_operation(node):
        case "_&&_" | "_||_":
            return all(map(_survives, parts))
        case "_>_" | "_>=_":
            return _rises(parts[0]) and _is_fixed(parts[1])
        case "_<_" | "_<=_":
            return _rises(parts[1]) and _is_fixed(parts[0])
        case "exists" if len(node.names) == 1:
            return _grows(parts[0]) and _survives(parts[3])
        case "all":
            return _is_fixed(parts[0]) and _survives(parts[3])
    return False


def _lists_pods(node: Node) -> bool:
    return node.kind == "variable" and node.name in (PODS, READY_PODS, name_variable("pods"))


def _is_fixed(node: Node) -> bool:
    return not any(map(_lists_pods, node.walk()))


def _rises(number: Node) -> bool:
    """Whether further pods cannot lower a number."""
    match name_operation(number):
        case "size":
            return _grows(number.parts[0])
        case "_+_" | "double":
            return all(map(_rises, number.parts))
        case "_*_" if any(isinstance(part.value, int | float) and part.value > 0 for part in number.parts):
            return all(map(_rises, number.parts))
    return _is_fixed(number)


def _grows(values: Node) -> bool:
    """Whether further pods can only add elements to a list."""
    match name_operation(values):
        case "distinct":
            return _grows(values.parts[0])
        case "map" if len(values.names) == 1:
            step = values.parts[3]
            if name_operation(step) == "_?_:_":  # It has a filter.
                return _grows(values.parts[0]) and _survives(step.parts[0]) and _is_fixed(step.parts[1])
            return _grows(values.parts[0]) and _is_fixed(step)
    return _lists_pods(values) or _is_fixed(values)
