"""Taints and labels that controllers give to nodes, and take away (kubernetes, pkg/controller/controller_utils.go)."""

from collections.abc import Callable, Collection

from kubeproof.impl.client.controller import Failed, Work, sent_unless_gone
from kubeproof.impl.client.requests import NODES, Object, get, patch_by_name
from kubeproof.impl.client.times import timestamp

PREFIX = "node.kubernetes.io/"
NOT_READY, UNREACHABLE = f"{PREFIX}not-ready", f"{PREFIX}unreachable"
OUT_OF_SERVICE = f"{PREFIX}out-of-service"
ATTEMPTS = 5
"""How often a change of taints is sent if it conflicts (UpdateTaintBackoff)."""
Taint = tuple[str, str]
"""A key and an effect."""


def taints_of(node: Object, effect: str) -> list[Object]:
    """The taints of a node that have an effect."""
    return [each for each in node["spec"].get("taints") or () if each["effect"] == effect]


def has_taint(node: Object, taint: Taint) -> bool:
    """Whether a node has a taint, with any value."""
    return any((each["key"], each["effect"]) == taint for each in node["spec"].get("taints") or ())


def change_taints(node: Object, now: float, add: Collection[Taint] = (), remove: Collection[Taint] = ()) -> Work:
    """Add and remove taints, unless the cached node has them as wanted."""

    def change(value: Object) -> list[Object]:
        kept = [each for each in value["spec"].get("taints") or () if (each["key"], each["effect"]) not in remove]
        missing = [taint for taint in add if not has_taint(value, taint)]
        return kept + [{"key": key, "effect": effect, "timeAdded": timestamp(now)} for key, effect in missing]

    if change(node) != (node["spec"].get("taints") or []):
        yield from patch_taints(node["metadata"]["name"], change)


def swap_taints(node: Object, now: float, add: Collection[Taint], remove: Collection[Taint]) -> Work:
    """Replace some taints with others (SwapNodeControllerTaint)."""

    def renew(latest: Object) -> list[Object]:
        """A taint that the node has already gets a new time."""
        taints = {(taint["key"], taint["effect"]): taint for taint in latest["spec"].get("taints") or ()}
        taints |= {(key, effect): {"key": key, "effect": effect, "timeAdded": timestamp(now)} for key, effect in add}
        return [*taints.values()]

    if add:
        yield from patch_taints(node["metadata"]["name"], renew)
    yield from change_taints(node, now, remove=[taint for taint in remove if has_taint(node, taint)])


def patch_taints(name: str, change: Callable[[Object], list[Object]]) -> Work:
    """Read whichever node has a name, and give it the taints that `change` returns for it (AddOrUpdateTaintOnNode).

    The decision was made on the cache, and is not made again.
    """
    path = NODES.path("", name)
    for _ in range(ATTEMPTS):
        latest = yield from sent_unless_gone(get(path))
        if latest is None or change(latest) == (latest["spec"].get("taints") or []):
            return
        metadata = {"resourceVersion": latest["metadata"]["resourceVersion"]}
        response = yield patch_by_name(path, {"metadata": metadata, "spec": {"taints": change(latest)}})
        if response.code < 400 or response.code == 404:
            return
        if response.code != 409:
            break
    raise Failed(f"the taints of node {name} could not be written")


def patch_labels(name: str, labels: Object) -> Work:
    """Read whichever node has a name, and add labels to it (AddOrUpdateLabelsOnNode)."""
    path = NODES.path("", name)
    if (yield from sent_unless_gone(get(path))):
        yield from sent_unless_gone(patch_by_name(path, {"metadata": {"labels": labels}}))
