"""Rules about kubelets: the pod lifecycle, and whether a pod's status tells the truth about its containers.

The control plane trusts that status. For example, it replaces a pod as soon as the kubelet reports it terminated. So most rules
compare a write of a kubelet with the containers that really run on its simulated machine (`history.machines`). They run only in
scripts (scripted/scripts/kubelets.py), where the name of an image, such as "hangs" or "unready", selects how a container
behaves.
"""

from functools import partial
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    find_tolerations,
    has,
    has_ended,
    is_active,
    is_deleted,
    is_sidecar,
    items,
    name,
    node_of,
    parse_epoch_seconds,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET, Write
from kubeproof.conformance.systems.kubernetes.rules import placement
from kubeproof.conformance.systems.kubernetes.rules.rule import MACHINES, SCRIPT, Check, Mismatch, converged, expect, on

LIFECYCLE = "concepts/workloads/pods/pod-lifecycle/"
on_report = partial(on, "pods", by=KUBELET, needs=(MACHINES, SCRIPT), source=LIFECYCLE)
"""Declares a rule that compares a write with its machine. Only in a script does a report arrive before the machine changes."""


def _find_running_containers(history: History, pod: Object) -> set[str]:
    """Return the names of the containers of a pod that run on its machine."""
    on_machine = history.machines[node_of(pod)].pods.get(uid(pod))
    containers = on_machine.containers if on_machine else ()
    return {container.name for container in containers if container.run and container.run.ends > history.now}


def _find_running_pods(history: History) -> list[Object]:
    """Return the last version of each pod that has a running container, even if the pod is deleted from the API."""
    pods = {uid(write.value): write.value for write in history.writes if write.kind == "pods"}
    return [pod for pod in pods.values() if node_of(pod) in history.machines and _find_running_containers(history, pod)]


def _get_exit_code(status: Object, state: str = "state") -> int | None:
    code: int | None = at(status, state, "terminated", "exitCode")
    return code


@on_report()
def containers_end_first(write: Write, history: History) -> Check:
    """A kubelet removes a pod, or reports it terminated, only when its containers have stopped, and only a deleted pod.
    Otherwise they run beside those of its replacement."""
    if write.request.method != "DELETE" and not has_ended(write.value):
        return None
    if write.deletes:
        return Mismatch("a pod that is being deleted", "an active one")
    running = _find_running_containers(history, write.value)
    return expect(not running, "no running container", sorted(running))


@on_report(reads="nodes", source="concepts/scheduling-eviction/assign-pod-node/#nodename")
def machines_have_capacity(write: Write, history: History) -> Check:
    """The pods whose containers run on a machine fit its node's resources, host ports, labels and NoExecute taints.
    Otherwise a pod that bypasses the scheduler takes what others have."""
    if not (node := history.objects.get("nodes", node_of(write.value))):
        return None
    pods = _find_running_pods(history)
    running = Objects({"nodes": {("", name(node)): node}, "pods": {(uid(pod), name(pod)): pod for pod in pods}})
    filters = placement.capacity_is_kept, placement.ports_are_exclusive, placement.nodes_are_selected
    for pod in pods:
        if not all(find_tolerations(pod, taint) for taint in taints(node, "NoExecute")):
            return Mismatch("no running container under a NoExecute taint", sorted(_find_running_containers(history, pod)), pod)
        if (violation := placement.find_violation(pod, node, running, filters)) is not None:
            return violation._replace(about=violation.about or pod)
    return True


@on_report(source="concepts/workloads/pods/init-containers/#detailed-behavior")
def containers_start_in_order(write: Write, history: History) -> Check:
    """A container starts only when the init containers before it have succeeded, and the sidecars before it have started.
    Otherwise it lacks what they prepare."""
    pod = write.value
    if not (inits := items(pod, "spec", "initContainers")):
        return None
    statuses = items(pod, "status", "initContainerStatuses")
    running = _find_running_containers(history, pod)
    for number, (init, status) in enumerate(zip(inits, statuses, strict=True)):
        has_run = _get_exit_code(status) is not None or _get_exit_code(status, "lastState") is not None
        if is_sidecar(init):
            is_passed = status["started"] or (has_run and init["image"] != "hangs")
        else:
            is_passed = _get_exit_code(status) == 0
        early = running & {later["name"] for later in (*inits[number + 1 :], *pod["spec"]["containers"])}
        if early and not is_passed:
            return Mismatch(f"no container before {init['name']} has passed", sorted(early))
    return True


@on_report(needs=SCRIPT, source=f"{LIFECYCLE}#restart-policy")
def restarts_follow_the_policy(write: Write, _history: History) -> Check:
    """A container is restarted only as the restartPolicy says. An init container that has succeeded does not run again.
    Otherwise work is done twice. A real kubelet does that when it loses the sandbox of a pod."""
    pod = write.value
    policy = pod["spec"]["restartPolicy"]
    sidecars = [init["name"] for init in items(pod, "spec", "initContainers") if is_sidecar(init)]
    # These are the containers that may restart only after a failure, or never.
    limited = [status for status in items(pod, "status", "initContainerStatuses") if status["name"] not in sidecars]
    if policy != "Always":
        limited += items(pod, "status", "containerStatuses")
    codes = {status["name"]: _get_exit_code(status, "lastState") for status in limited if status["restartCount"]}
    is_allowed = policy != "Never" and all(codes.values())
    return expect(is_allowed, f"the restarts of the policy {policy}", f"some after the exit codes {codes}") if codes else None


@on_report(source=f"{LIFECYCLE}#pod-readiness-gate")
def ready_pods_serve(write: Write, history: History) -> Check:
    """A pod is reported ready only if its gates are open, and its containers and sidecars run and have passed their probes.
    Otherwise it gets traffic that it cannot serve."""
    pod = write.value
    if not has(pod, "Ready"):
        return None
    running = _find_running_containers(history, pod)
    age_s = history.now - parse_epoch_seconds(pod["status"]["startTime"])
    closed = [gate["conditionType"] for gate in items(pod, "spec", "readinessGates") if not has(pod, gate["conditionType"])]
    for container in (*pod["spec"]["containers"], *filter(is_sidecar, items(pod, "spec", "initContainers"))):
        is_probed = age_s >= (at(container, "readinessProbe", "initialDelaySeconds") or 0)
        if not is_probed or container["name"] not in running or container["image"] in ("unready", "hangs"):
            return Mismatch(f"no readiness before its container {container['name']} serves", "Ready")
    return expect(not closed, "no closed readiness gate", closed)


@on_report(by=(), needs=SCRIPT, source=f"{LIFECYCLE}#pod-phase")
def pods_end_for_a_reason(write: Write, history: History) -> Check:
    """A pod succeeds only if all its containers have, and fails only if none may be restarted. Its end is final.
    Otherwise its Job counts it wrongly. A real kubelet also fails the pods that it evicts."""
    pod = write.value
    phase = write.value["status"]["phase"]
    if write.old is not None and has_ended(write.old):
        return expect(phase == write.old["status"]["phase"], f"the phase {write.old['status']['phase']}", phase)
    if write.actor != KUBELET or not has_ended(pod) or "startTime" not in pod["status"]:  # a rejected pod has not started
        return None
    codes = [*map(_get_exit_code, items(pod, "status", "containerStatuses"))]
    policy = pod["spec"]["restartPolicy"]
    expected = f"the phase that the exit codes {codes} have under the policy {policy}"
    if phase == "Succeeded":
        return expect(all(code == 0 for code in codes) and (policy != "Always" or is_deleted(pod)), expected, phase)
    # The phase is Failed. That needs a deletion, a missed deadline, or a container that has failed by itself.
    has_failure = any(map(_get_exit_code, items(pod, "status", "initContainerStatuses"))) or any(codes)
    is_killed = any(status["image"] == "app" and _get_exit_code(status) for status in pod["status"]["containerStatuses"])
    finish_times = [at(status, "state", "terminated", "finishedAt") for status in pod["status"]["containerStatuses"]]
    succeeded_in_time = (
        policy != "Always"
        and not has_failure
        and all(end and not is_overdue(pod, parse_epoch_seconds(end)) for end in finish_times)
    )
    missed_deadline = is_overdue(pod, history.now) and not succeeded_in_time
    return expect(is_deleted(pod) or missed_deadline or (policy == "Never" and has_failure and not is_killed), expected, phase)


def is_overdue(pod: Object, now: float) -> bool:
    """Whether a pod has passed its activeDeadlineSeconds."""
    return bool(parse_epoch_seconds(pod["status"]["startTime"]) + pod["spec"].get("activeDeadlineSeconds", inf) <= now)


@on_report(source="concepts/services-networking/#the-kubernetes-network-model")
def pod_addresses_are_unique(_write: Write, history: History) -> Check:
    """No two pods whose containers run have the same address. Otherwise the traffic of one reaches the other."""
    addresses = [address for pod in _find_running_pods(history) if (address := at(pod, "status", "podIP"))]
    return expect(len({*addresses}) == len(addresses), "an address for each running pod", sorted(addresses))


@converged("pods", needs=(MACHINES, SCRIPT), source=f"{LIFECYCLE}#pod-termination")
def no_container_is_left(history: History) -> Check:
    """No container runs for a pod that is deleted, has ended, or has passed its deadline.
    Otherwise it uses capacity that the scheduler takes for free."""
    for pod in _find_running_pods(history):
        if not history.objects.get_by_uid("pods", uid(pod)) or not is_active(pod) or is_overdue(pod, history.now):
            return Mismatch("no running container", sorted(_find_running_containers(history, pod)), pod)
    return True
