"""The controllers that delete what others have made, as subjects: both garbage collectors, taint eviction, and the TTL of Jobs.

Timers that live only in a controller's memory are taken to have run out. The rules check that they have.
"""

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.owners import list_owners
from kubeproof.impl.client.requests import NODES, PODS, delete_by_name
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.fixes import NO_FIXES
from kubeproof.impl.controllers.garbage_collector import Item, garbage_collector
from kubeproof.impl.controllers.kinds import BY_NAME, STORED
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.pod_garbage_collector import collect_pods, pod_garbage_collector
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.controllers.taint_eviction import Timer, taint_eviction, tolerance_s
from kubeproof.impl.controllers.ttl_after_finished import TTL_AFTER_FINISHED

GARBAGE_COLLECTOR = garbage_collector(AS_RELEASED)
TAINT_EVICTION = taint_eviction(AS_RELEASED)
POD_COLLECTOR = pod_garbage_collector(DEFAULT)


def _find_items(call: Call, store: Store) -> Iterator[Item]:
    """Yield the written object, and for a patch the owners that may have orphaned it."""
    yield Item(call.resource, call.key)
    if call.method != "PATCH":
        return
    for owner in list_owners(call, store):
        name = owner["apiVersion"], owner["kind"]
        if name in BY_NAME:
            resource, _, is_namespaced = BY_NAME[name]
        elif name in store.kinds:
            resource, is_namespaced = store.kinds[name]
        else:
            continue
        yield Item(resource, Key(call.key.namespace if is_namespaced else "", owner["name"]))


def _start_pod_collector(attempt: Attempt) -> Steps:
    """Run the periodic pass on one pod and its node, since it treats each pod by itself."""
    view = View(attempt.view.release)
    pod = attempt.view.get(PODS, attempt.key)
    node = Key("", pod["spec"].get("nodeName", "") if pod else "")
    view.put(PODS, attempt.key, pod)
    view.put(NODES, node, attempt.view.get(NODES, node))
    # Logs do not show --terminated-pod-gc-threshold, so any pod that has ended may go.
    return collect_pods(0, NO_FIXES, view, ((node.name, 0),), "pods", attempt.now)


def _start_eviction(attempt: Attempt) -> Steps:
    """Evict a pod. That is only overdue if it needs no timer, since each restart of the controller resets these."""
    if _resumes_eviction(attempt):
        yield delete_by_name(PODS.path(*attempt.key))
    elif attempt.calls:
        yield from attempt.reconcile(TAINT_EVICTION, Timer(attempt.now) if _may_have_timer(attempt) else None)
    elif (pod := attempt.view.get(PODS, attempt.key)) and not is_deleted(pod):
        yield from attempt.reconcile(TAINT_EVICTION)


def _may_have_timer(attempt: Attempt) -> bool:
    """Whether a timer may run for the pod. It outlasts the pod's node, but only if that was removed with such a taint."""
    view = attempt.view
    pod = view.get(PODS, attempt.key)
    node = Key("", pod["spec"].get("nodeName", "") if pod else "")
    if pod is None or not node.name:
        return False
    if view.get(NODES, node):
        return True  # The reference reads its taints.
    versions = [version for version in view.store.list_versions(NODES, node) if version.began < attempt.now]
    last = next((version for version in reversed(versions) if version.value or version.lack), None)
    if last and last.value and not last.lack:
        return tolerance_s(pod, last.value) is not None
    if last or not view.store.has_start(""):
        view.note_lack(f"the logs lack the last taints of nodes {node.name}")
    return False


def _resumes_eviction(attempt: Attempt) -> bool:
    """Whether a deletion follows the mark of its pod. All evictions share a rate limit, which can hold it back for long."""
    if not (attempt.calls and attempt.earlier) or attempt.calls[0].method != "DELETE":
        return False
    mark = attempt.earlier[-1]
    return mark.method == "PATCH" and mark.is_accepted and attempt.now < mark.ended + attempt.view.store.settings.longest_lag_s


COLLECTORS = (
    Subject(
        GARBAGE_COLLECTOR.name,
        lambda attempt: attempt.reconcile(GARBAGE_COLLECTOR),
        _find_items,
        watcher=GARBAGE_COLLECTOR,
        synced=[kind.resource for kind in STORED],
        make_key=Item,
        is_namespaced=False,
    ),
    Subject(POD_COLLECTOR.name, _start_pod_collector),
    Subject(
        TAINT_EVICTION.flag_name,
        _start_eviction,
        sender=TAINT_EVICTION.name,
        claims=lambda call: call.resource == PODS and call.method != "PUT",
        digests={NODES: lambda node: [node["spec"].get("taints")]},
        watcher=TAINT_EVICTION,
    ),
    Subject(TTL_AFTER_FINISHED.name, lambda attempt: attempt.reconcile(TTL_AFTER_FINISHED), watcher=TTL_AFTER_FINISHED),
)
