"""Scripts that test the API server's compare-and-swap loops, with exact interleavings of two requests.

The server reads an object, checks preconditions, and writes it back. `Interrupt` places a rival request at a given one of these
store accesses, and most scripts here try every pair of request and rival on an object named "it". The last one lets the watch
cache lag instead. Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/api.py.
"""

from collections.abc import Iterator, Sequence
from itertools import combinations, pairwise, product
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.rules import api
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, HOLD, bind, evict, namespace, pod, remove, report
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Change,
    Interrupt,
    Script,
    Send,
    Wait,
    create,
    delete,
    forbidden,
    patch,
    send,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.api import ATOMICITY_RULES, add_label, make_preconditions
from kubeproof.conformance.systems.kubernetes.scripted.server import REPAIR
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    NAMESPACES,
    POD_DISRUPTION_BUDGETS,
    PODS,
    RESOURCE_QUOTAS,
    SERVICES,
    Resource,
)

RULES = *ATOMICITY_RULES, api.accepted_writes_take_effect
VERSION = "resourceVersion"


def _remove_finalizers(resource: Resource, *preconditions: str) -> Send:
    return patch(resource, "it", metadata={"finalizers": None} | make_preconditions(resource, "it", *preconditions))


def _purge(resource: Resource) -> Send:
    return together(_remove_finalizers(resource), delete(resource, "it", gracePeriodSeconds=0))


def _generate_collisions(resource: Resource, new: Send, requests: Sequence[tuple[Send, int]], *rivals: Send) -> Iterator[Action]:
    """Yield actions for each pair of a request and a rival, on a `new` object.

    Each request is given with the number of the store access after which the rival comes. A relabelling and a replacement of
    the object are always among the rivals.
    """
    for (request, access), rival in product(
        requests, (add_label(resource, "it", "rival"), together(_purge(resource), new), *rivals)
    ):
        yield from (new, Interrupt(request, {access: rival}), _purge(resource))


def colliding_updates() -> Script:
    """Each way to change, release or delete a ConfigMap is interrupted by each other."""
    new = create(CONFIG_MAPS, "it")
    held = together(create(CONFIG_MAPS, "it", metadata=HOLD), delete(CONFIG_MAPS, "it"))
    conditions = [make_preconditions(CONFIG_MAPS, "it", *fields) for fields in ((), ("uid",), (VERSION,))]
    requests = [
        *(patch(CONFIG_MAPS, "it", metadata=given | {"labels": WEB}) for given in conditions),
        *(send("PUT", CONFIG_MAPS, "it", {"metadata": given | {"name": "it", "labels": WEB}}) for given in conditions[1:]),
        *(delete(CONFIG_MAPS, "it", preconditions=given) for given in conditions),
    ]
    releases = _remove_finalizers(CONFIG_MAPS), _remove_finalizers(CONFIG_MAPS, VERSION), _remove_finalizers(CONFIG_MAPS, "uid")
    rivals = patch(CONFIG_MAPS, "it", metadata=HOLD), delete(CONFIG_MAPS, "it")
    unlabel = patch(CONFIG_MAPS, "it", metadata={"labels": {"app": None}})
    actions = [
        *_generate_collisions(CONFIG_MAPS, new, [(request, 1) for request in requests], *rivals),
        *_generate_collisions(CONFIG_MAPS, held, [(request, 1) for request in releases]),
        *(new, requests[0], Interrupt(requests[0], {1: unlabel})),  # the patch changes nothing of what it has read
    ]
    return Script(RULES, [], actions)


def colliding_bindings() -> Script:
    """Bindings and deletions of a pending pod are interrupted by bindings, deletions, finalizers and the pod's replacement."""
    requests = [(bind("it", "a", **make_preconditions(PODS, "it", field)), 1) for field in ("uid", VERSION)]
    requests += [(delete(PODS, "it"), 1), (delete(PODS, "it"), 2)]
    rivals = bind("it", "b"), patch(PODS, "it", metadata=HOLD), delete(PODS, "it")
    return Script([*RULES, api.bound_once], [ACCOUNT], [*_generate_collisions(PODS, pod("it"), requests, *rivals)])


def colliding_deletions() -> Script:
    """Deletions, evictions and releases of a pod on a node are interrupted after each of their accesses to the store."""
    running = pod("it", nodeName="a")
    held = together(pod("it", metadata=HOLD, nodeName="a"), delete(PODS, "it"))
    by_uid, by_version = (
        {"preconditions": make_preconditions(PODS, "it", field), "gracePeriodSeconds": 0} for field in ("uid", VERSION)
    )
    requests = [
        *product([delete(PODS, "it", **by_version)], (1, 2)),
        *product([evict("it", **by_uid), evict("it", **by_version)], (1, 2, 3)),
    ]
    slowly = delete(PODS, "it", gracePeriodSeconds=10)
    actions = [
        *_generate_collisions(PODS, running, requests, remove("it")),
        *_generate_collisions(PODS, held, [(_remove_finalizers(PODS), 1), (slowly, 1)], remove("it")),
    ]
    return Script(RULES, [ACCOUNT], actions)


def similar_names() -> Script:
    """An object is removed whose name is a prefix of that of another, which has a finalizer."""
    setup = create(CONFIG_MAPS, "map"), create(CONFIG_MAPS, "map-2", metadata=HOLD)
    return Script([api.deletions_wait], setup, [delete(CONFIG_MAPS, "map")])


def colliding_evictions() -> Script:
    """Evictions compete for what a budget allows, while it is changed and deleted."""
    status = {"observedGeneration": 1, "currentHealthy": 6, "desiredHealthy": 1}
    budget = create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "minAvailable": 1})

    def allow(count: int, **more: int) -> Send:
        return patch(POD_DISRUPTION_BUDGETS, "web", status=status | {"disruptionsAllowed": count} | more)

    pods = [together(pod(name, WEB, nodeName="a"), report(name)) for name in "abcdef"]
    actions = [
        *(allow(3), Interrupt(evict("a"), {2: evict("b")}), Interrupt(evict("c"), {2: evict("d")}), evict("c")),
        *(allow(1), Interrupt(evict("e"), {2: patch(POD_DISRUPTION_BUDGETS, "web", spec={"minAvailable": 6})})),
        *(allow(1, observedGeneration=2), Interrupt(evict("f"), {2: delete(POD_DISRUPTION_BUDGETS, "web")})),
    ]
    return Script([api.evictions_are_counted, api.accepted_writes_take_effect], [ACCOUNT, budget, *pods], actions)


def overtaken_evictions() -> Script:
    """A pending or unready pod, which needs no allowance, becomes healthy or is replaced at each point of its eviction."""
    status = {"observedGeneration": 1, "currentHealthy": 1, "desiredHealthy": 1, "disruptionsAllowed": 0}
    setup = [
        *(ACCOUNT, create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "minAvailable": 1})),
        patch(POD_DISRUPTION_BUDGETS, "web", status=status),
    ]
    pending = pod("it", WEB, nodeName="a")
    rivals = report("it"), together(remove("it"), pending, report("it"))
    actions = [
        action
        for new, accesses in ((pending, 4), (together(pending, report("it", "False")), 5))
        for access, rival in product(range(1, accesses + 1), rivals)
        for action in (new, Interrupt(evict("it"), {access: rival}), remove("it"))
    ]
    allowance = patch(POD_DISRUPTION_BUDGETS, "web", status={"currentHealthy": 2, "disruptionsAllowed": 1})
    actions += allowance, pending, Interrupt(evict("it"), {1: report("it")})
    return Script([api.evictions_are_counted, api.accepted_writes_take_effect], setup, actions)


def allocations() -> Script:
    """A Service changes from each type to each other, also invalidly and as a dry run.

    Each time, others request its IP and ports.
    """
    address = {"clusterIP": "10.96.0.9", "clusterIPs": ["10.96.0.9"]}

    def spec(type_: str, *numbers: int, **more: Any) -> Object:
        ports = [{"name": f"p{index}", "port": 80 + index, "nodePort": number} for index, number in enumerate(numbers or [0])]
        return {"type": type_, "ports": ports} | more

    def put(wanted: Object, query: str = "", **metadata: Any) -> Send:
        return send("PUT", SERVICES, "it", {"metadata": {"name": "it"} | metadata, "spec": wanted}, query)

    shapes = [
        *(spec("ExternalName", externalName="example.com"), spec("ClusterIP", **address)),
        *(spec("NodePort", 30001, **address), spec("NodePort", 30002, 30001, **address)),
        spec("LoadBalancer", 30001, externalTrafficPolicy="Local", healthCheckNodePort=30002, **address),
    ]
    wishes = spec("ClusterIP", **address), spec("NodePort", 30001), spec("NodePort", 30002)
    rivals = together(*(together(create(SERVICES, "rival", spec=wish), delete(SERVICES, "rival")) for wish in wishes))
    without_effect = (
        put(shapes[0], "?dryRun=All"),
        put(shapes[1], labels={"not valid": ""}),
        delete(SERVICES, "it", dryRun=["All"]),
    )
    walk = [shape for one, other in combinations(shapes, 2) for shape in (one, other, one)]
    repair = Send((lambda _: REPAIR,))
    new = create(SERVICES, "it", spec=shapes[4])
    actions = [
        *(new, rivals, *without_effect, patch(SERVICES, "it", status={"loadBalancer": {}}), rivals),
        *(together(put(shape), rivals) for last, shape in pairwise([shapes[4], *walk]) if shape is not last),
        *(Wait(61), repair, rivals, Interrupt(repair, {2: delete(SERVICES, "it"), 3: new}), rivals, delete(SERVICES, "it")),
        *(Interrupt(new, {3: together(repair, rivals)}), rivals, put(shapes[2])),
        *(Interrupt(put(shapes[3]), {2: add_label(SERVICES, "it", "rival")}), rivals),
        *(patch(SERVICES, "it", metadata=HOLD), delete(SERVICES, "it"), rivals),
    ]
    return Script([api.addresses_are_unique], [], actions)


def cache(*, is_behind: bool) -> Change:
    """Return the step in which the watch cache of the API server stops getting writes, or gets them again."""

    def apply(history: History) -> None:
        history.is_cache_behind = is_behind

    return Change(f"the watch cache of the API server {'falls behind' if is_behind else 'catches up'}", apply)


def stale_cache() -> Script:
    """While its watch cache is one or more writes behind, an API server serves reads of each kind, and admits objects."""

    def read(name: str, query: str) -> Send:
        def request(objects: Objects) -> Request:
            version = make_preconditions(CONFIG_MAPS, "it", VERSION)[VERSION](objects)
            return Request.to("GET", f"{CONFIG_MAPS.path('default', name)}?{query.format(version)}", {"user-agent": "user"})

        return Send((request,))

    queries = "", "resourceVersion=0", "resourceVersion={}"
    matches = [f"resourceVersion={{}}&resourceVersionMatch={match}" for match in ("Exact", "NotOlderThan")]
    reads = together(*(read("it", query) for query in queries), *(read("", query) for query in (*queries, *matches)))
    hard = {"configmaps": "1"}
    setup = [
        *(*map(namespace, ("one", "two", "full")), create(CONFIG_MAPS, "it")),
        create(RESOURCE_QUOTAS, "full/quota", spec={"hard": hard}),
        patch(RESOURCE_QUOTAS, "full/quota", status={"hard": hard, "used": {"configmaps": "0"}}),
    ]
    actions = [
        *(cache(is_behind=True), add_label(CONFIG_MAPS, "it", "first"), reads, create(CONFIG_MAPS, "other"), reads),
        *(cache(is_behind=False), reads, cache(is_behind=True), delete(CONFIG_MAPS, "other"), reads),
        *(delete(NAMESPACES, "one"), Wait(5), delete(NAMESPACES, "two"), create(CONFIG_MAPS, "full/first")),
        forbidden(*(create(CONFIG_MAPS, f"{name}/late") for name in ("one", "two", "full", "absent"))),
    ]
    return Script([api.reads_are_fresh, api.forbidden_requests_fail], setup, actions)


SCRIPTS = (
    *(colliding_updates, colliding_bindings, colliding_deletions, colliding_evictions, overtaken_evictions),
    *(similar_names, allocations, stale_cache),
)
