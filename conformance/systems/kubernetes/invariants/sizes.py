"""Says how an invariant depends on the number of replicas, and so at which sizes of an autoscaled workload to check it."""

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.invariants.expressions import (
    FUNCTION,
    PODS,
    READY_PODS,
    name_operation,
    name_variable,
)
from kubeproof.conformance.systems.kubernetes.invariants.invariant import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.cel.syntax import Node

SCALED = ("deployments", "statefulsets", "replicasets")
INEQUALITIES = ("_<_", "_<=_", "_>_", "_>=_")
OF_TEMPLATES = (
    *("pods.spec", "pods.metadata.labels", "pods.metadata.annotations", "pods.metadata.namespace"),
    *("deployments.spec", "deployments.metadata.labels", "deployments.metadata.name", "deployments.metadata.namespace"),
)
Sizes = dict[Ref, int]
"""The replicas of some workloads."""


def reads_replicas(invariant: Invariant) -> bool:
    """Whether an invariant may read the field that an autoscaler writes."""
    return any(find_reads(invariant).includes(f"{resource}.spec.replicas") for resource in SCALED)


def is_about_single_pods(invariant: Invariant) -> bool:
    """Whether an invariant says something of each pod by itself, and neither counts pods nor relates them."""
    reads = find_reads(invariant)
    counts = [f"{resource}.status" for resource in (*SCALED, "poddisruptionbudgets")]
    if reads_replicas(invariant) or any(map(reads.includes, counts)):
        return False
    tree = invariant.program.tree
    return not _has_pods(tree) if any(kind.name == "Pod" for kind in invariant.subjects) else _is_universal(tree)


def is_about_templates(invariant: Invariant) -> bool:
    """Whether an invariant about single pods reads only what all pods of a Deployment's template share, throughout their life."""
    reads = find_reads(invariant)
    parents = {path.rpartition(".")[0] for path in OF_TEMPLATES}
    is_shared = all(path.startswith(OF_TEMPLATES) for path in (reads.named - parents) | reads.whole)
    return is_shared and not reads.includes("pods.spec.nodeName") and not invariant.is_eventual


def _is_list(node: Node) -> bool:
    return node.kind == "variable" and (node.name in (PODS, READY_PODS) or node.name.startswith(f"{FUNCTION}("))


def _has_pods(node: Node) -> bool:
    """Whether an expression may list pods."""
    return any(_is_list(each) and each.name != name_variable("nodes") for each in node.walk())


def _is_selection(node: Node) -> bool:
    """Whether an expression is a list of objects, or what a filter keeps that looks at one of them at a time."""
    if name_operation(node) == "map":
        return _is_selection(node.parts[0]) and not any(map(_has_pods, node.parts[1:]))
    return _is_list(node)


def _is_universal(node: Node) -> bool:
    if name_operation(node) == "_&&_":
        return all(map(_is_universal, node.parts))
    if name_operation(node) == "all" and _is_selection(node.parts[0]):
        return not any(map(_has_pods, node.parts[1:]))
    return not _has_pods(node)


def counts_pods(node: Node) -> bool:
    """Whether an expression is the size of a list of pods, or of what filters keep of it."""
    return name_operation(node) == "size" and _selects_pods(node.parts[0])


def seeks_pod(node: Node) -> bool:
    """Whether an expression says that a pod exists which passes some tests, so that the count of such pods is not 0."""
    return name_operation(node) == "exists" and _selects_pods(node.parts[0]) and not any(map(_has_pods, node.parts[1:]))


def _selects_pods(node: Node) -> bool:
    if not _is_selection(node):
        return False
    while name_operation(node) == "map":
        node = node.parts[0]
    return node.name in (PODS, READY_PODS, name_variable("pods"))


def is_lower_bound(node: Node) -> bool:
    """Whether an expression that is true of some pods stays true if there are further ones."""
    match name_operation(node):
        case "_&&_" | "_||_":
            return all(map(is_lower_bound, node.parts))
        case "_>_" | "_>=_":
            return _never_shrinks(node.parts[0]) and not _has_pods(node.parts[1])
        case "_<_" | "_<=_":
            return _never_shrinks(node.parts[1]) and not _has_pods(node.parts[0])
    return seeks_pod(node) or not _has_pods(node)


def _never_shrinks(number: Node) -> bool:
    """Whether further pods cannot lower a number."""
    if name_operation(number) == "_*_" and any(isinstance(part.value, int) and part.value > 0 for part in number.parts):
        return all(map(_never_shrinks, number.parts))
    return counts_pods(number) or not _has_pods(number)


def has_fixed_bounds(invariant: Invariant) -> bool:
    """Whether an invariant only puts constant bounds on the most pods or the fewest ready ones, which grow with the size."""
    return _is_fixed_bound(invariant.program.tree) and not reads_replicas(invariant)


def _is_fixed_bound(node: Node) -> bool:
    if name_operation(node) == "_&&_":
        return all(map(_is_fixed_bound, node.parts))
    if name_operation(node) not in INEQUALITIES or node.parts[1].kind != "literal":
        return False
    number = node.parts[0]
    if name_operation(number) == "_*_" and isinstance(factor := number.parts[1].value, int) and factor > 0:
        number = number.parts[0]
    if counts_pods(number):
        return "<" in node.name or number.parts[0].name == READY_PODS
    return number.kind == "select" and number.name in ("readyReplicas", "availableReplicas")


def align_sizes(choices: Mapping[Ref, Sequence[int]]) -> Iterator[Sizes]:
    """Yield the first size of each workload, then the second of each that has one, and so on."""
    for index in range(max(map(len, choices.values()), default=0)):
        yield {ref: sizes[index] for ref, sizes in choices.items() if index < len(sizes)}


def oppose_sizes(ranges: Mapping[Ref, range]) -> list[Sizes]:
    """Return each workload at one end of its range with all others at the other end, for an invariant that relates them."""
    opposed: list[Sizes] = []
    for chosen in ranges if len(ranges) > 1 else ():
        for own, others in (0, -1), (-1, 0):
            sizes = {ref: each[own if ref == chosen else others] for ref, each in ranges.items()}
            if sizes not in opposed:
                opposed.append(sizes)
    return opposed
