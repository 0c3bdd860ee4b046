"""What the mappings of scripts, of the failover model and of logs to models/taint_eviction have in common."""

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, items
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal

UNREACHABLE = "node.kubernetes.io/unreachable"
CONTROLLER = "controller"
ATTEMPT = "attempt"


def explain_taint(process: str, node: str) -> list[Proposal]:
    """Return the actions of a taint that is applied at once."""
    return [(action, {"c": process, "n": node}) for action in ("taint", "apply_taint")]


def explain_eviction(process: str, target: str, victim: str) -> list[Proposal]:
    """Return the actions of an eviction that is applied at once."""
    request = {"a": ATTEMPT, "c": process, "p": target}
    return [("evict", request), ("apply_eviction", request | {"q": victim})]


def read_toleration(pod: Object) -> int | None:
    """Return for how many seconds a pod tolerates an unreachable node, or None if there is no limit."""
    matching = (
        each.get("tolerationSeconds")
        for each in items(pod, "spec", "tolerations")
        if each.get("key", UNREACHABLE) == UNREACHABLE and each.get("effect", "NoExecute") == "NoExecute"
    )
    return next(matching, 0)
