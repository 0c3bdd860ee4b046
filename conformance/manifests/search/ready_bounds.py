"""Derives from a lower bound on pods, such as "two pods have a ready sidecar", a stronger one about ready pods.

A search omits most orders in which the containers of a pod start and stop (`simplifications.CONTAINERS`). But the pod is not
ready in any of the omitted states. So if the ready pods alone always meet the bound, these states cannot break it.
"""

from dataclasses import replace

from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import FUNCTION, PODS
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads
from kubeproof.conformance.systems.kubernetes.invariants.sizes import is_lower_bound
from kubeproof.impl.apiserver.cel.tokens import tokenize

ONLY_READY = '.filter(p, p.status.conditions.exists(c, c.type == "Ready" && c.status == "True"))'


def restrict_to_ready_pods(invariant: Invariant) -> Invariant | None:
    """Return the invariant for the ready pods alone, if that implies the given one."""
    tree = invariant.program.tree
    # A field such as `state.terminated.reason` may be absent only in an omitted state, where reading it would be an error.
    may_fail = any(".state." in path for path in find_reads(invariant).whole)
    if may_fail or not is_lower_bound(tree) or any(PODS in node.names for node in tree.walk()):
        return None
    words: list[str] = []
    for token in tokenize(invariant.expression):
        words.append(token.text)
        if _ends_with_list_of_pods(words):
            words.append(ONLY_READY)
    return replace(invariant, expression=" ".join(words))


def _ends_with_list_of_pods(words: list[str]) -> bool:
    if words[-1] == PODS:
        return words[-2:-1] != ["."] and words[-3:-1] != [".", "?"]
    return words[-4:] in ([FUNCTION, "(", '"pods"', ")"], [FUNCTION, "(", "'pods'", ")"])
