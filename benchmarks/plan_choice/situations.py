"""Recognises situations in which independent implementations have had bugs, and for which the other goals do not ask.

The reference handles some of them without a branch of their own: a table gives the taint of each condition, and a queue the order
of pods. Others have one branch, which does not pay for the steps that lead to it. Each function gets the states at two successive
rests, so a plan of any family may cover it. dependents.py has the situations that count once for each kind of owner.
"""

import re
from collections.abc import Iterator
from itertools import product

from benchmarks.plan_choice.dependents import OF_DEPENDENTS, Passage, State
from kubeproof.conformance.conform.cluster.comparison.pending import OF_PLACEMENT, RESOURCES, decide
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    controller,
    has,
    has_ended,
    is_active,
    is_healthy,
    items,
    list_claim_names,
    name,
    node_of,
    uid,
)
from kubeproof.impl.release import DEFAULT_RELEASE

LACK = re.compile(r"(?:Insufficient|Too many) (\S+)[,.] ")
"""How the scheduler says that a node lacks a resource."""


def node_recovers(before: State, after: State) -> bool:
    """A node that has itself reported that it is not ready is ready again."""
    failed = [name(node) for node in before["nodes"].values() if condition(node, "Ready").get("status") == "False"]
    return any(has(node, "Ready") for node in after["nodes"].values() if name(node) in failed)


def priorities_compete(before: State, after: State) -> bool:
    """Of two pods that have waited, the more important one is bound and the other is not, and neither may preempt."""
    waiting = {uid(pod) for pod in _list_pending(before) if pod["spec"].get("preemptionPolicy") == "Never"}
    winners = [pod for pod in _list_bound(after) if uid(pod) in waiting]
    losers = [pod for pod in _list_pending(after) if uid(pod) in waiting]
    return any(winner["spec"]["priority"] > loser["spec"]["priority"] for winner, loser in product(winners, losers))


def pod_passes_one_with_an_unbound_claim(_before: State, after: State) -> bool:
    """A pod is bound, although an earlier one of its workload waits for a claim."""
    unbound = {name(claim) for claim in after["persistentvolumeclaims"].values() if at(claim, "status", "phase") == "Pending"}
    blocked = [pod for pod in _list_pending(after) if controller(pod) and unbound.intersection(list_claim_names(pod))]
    pairs = product(blocked, _list_bound(after))
    return any(controller(first) == controller(second) and name(first) < name(second) for first, second in pairs)


def node_has_the_image(before: State, after: State) -> bool:
    """A pod is bound while a node reports its image."""
    images = [image for node in before["nodes"].values() for image in items(node, "status", "images")]
    reported = {each for image in images for each in image["names"]}
    earlier = {*map(uid, _list_bound(before))}
    return any(pod["spec"]["containers"][0]["image"] in reported for pod in _list_bound(after) if uid(pod) not in earlier)


def success_policy_is_met_early(before: State, after: State) -> bool:
    """A Job has met its success policy, and must count its pods again since some of them have ended, but not all."""
    met = {uid(job) for job in before["jobs"].values() if job["spec"].get("successPolicy") and has(job, "SuccessCriteriaMet")}
    earlier, later = [
        sum(controller(pod) in met and not has_ended(pod) for pod in state["pods"].values()) for state in (before, after)
    ]
    return 0 < later < earlier


def unready_pods_block_a_scale_down(before: State, after: State) -> bool:
    """A StatefulSet has been scaled down, its remaining pods are ready, and it keeps several surplus ones that are not."""
    for owner in after["statefulsets"].values():
        size = owner["spec"]["replicas"]
        pods = sorted((pod for pod in _list_bound(after) if controller(pod) == uid(owner)), key=name)
        has_shrunk = size < (at(before["statefulsets"].get(name(owner)), "spec", "replicas") or 0)
        if has_shrunk and all(map(is_healthy, pods[:size])) and sum(not is_healthy(pod) for pod in pods[size:]) > 1:
            return True
    return False


def resource_fills_node(passage: Passage) -> Iterator[str]:
    """A pod lacks only one resource, which other pods have taken."""
    containers = [container for pod in _list_bound(passage.after) for container in pod["spec"]["containers"]]
    taken = {"pods"}.union(*(at(container, "resources", "requests") or () for container in containers))
    for pod in _list_pending(passage.after):
        lacking = {*LACK.findall(condition(pod, "PodScheduled").get("message", "").partition("preemption")[0])}
        if len(lacking) == 1:
            yield from lacking & taken


def preemption_makes_room(passage: Passage) -> Iterator[str]:
    """A new pod preempts although its victims free no resource but their places, or although they are too small elsewhere."""
    before = passage.before
    lists = {kind: [*before[kind].values()] for kind in OF_PLACEMENT}
    for pod in [pod for pod in _list_bound(passage.after) if name(pod) not in before["pods"] and pod["spec"]["priority"] > 0]:
        unbound: Object = pod | {"spec": pod["spec"] | {"nodeName": ""}, "status": {}}
        decision = decide(unbound, lists, DEFAULT_RELEASE)
        if not (decision.post_filter and decision.post_filter.chosen):
            continue
        full = {node for node, rejection in decision.rejected.items() if rejection.plugin == RESOURCES}
        lesser = {node_of(other) for other in _list_bound(before) if other["spec"]["priority"] < pod["spec"]["priority"]}
        if (full & lesser) - {candidate.node for candidate in decision.post_filter.candidates}:
            yield "beside a node on which it would not help"
        if node_of(pod) in full and not any(at(each, "resources", "requests") for each in pod["spec"]["containers"]):
            yield "for the number of pods"


def list_situations(passage: Passage) -> set[str]:
    """Return the names of the situations to which the steps between two rests have led."""
    found = {each.__name__ for each in SITUATIONS if each(passage.before, passage.after)}
    varied = (*OF_DEPENDENTS, resource_fills_node, preemption_makes_room)
    return found | {f"{each.__name__}: {variant}" for each in varied for variant in each(passage)}


def _list_pending(state: State) -> list[Object]:
    return [pod for pod in state["pods"].values() if is_active(pod) and not node_of(pod)]


def _list_bound(state: State) -> list[Object]:
    return [pod for pod in state["pods"].values() if is_active(pod) and node_of(pod)]


SITUATIONS = (
    node_recovers,
    priorities_compete,
    pod_passes_one_with_an_unbound_claim,
    node_has_the_image,
    success_policy_is_met_early,
    unready_pods_block_a_scale_down,
)
