"""Rules about kubelets: which containers run on a machine, and what is reported about them."""

from __future__ import annotations

from itertools import combinations
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has,
    has_ended,
    is_active,
    is_deleted,
    is_sidecar,
    items,
    name,
    node_of,
    seconds,
    taints,
    tolerations,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules import placement
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on

KUBELET = "kubelet"


def _running(history: History, pod: Object) -> set[str]:
    """Return the names of the containers of a pod that run on its machine."""
    known = history.machines[node_of(pod)].pods.get(uid(pod))
    containers = known.containers if known else ()
    return {container.name for container in containers if container.run and container.run.ends > history.now}


def _with_containers(history: History) -> list[Object]:
    """Return the last state of each pod of which a container runs, even if the pod is gone."""
    pods = {uid(write.value): write.value for write in history.writes if write.kind == "pods"}
    return [pod for pod in pods.values() if node_of(pod) in history.machines and _running(history, pod)]


def _exit_code(status: Object, state: str = "state") -> int | None:
    code: int | None = at(status, state, "terminated", "exitCode")
    return code


@on("pods")
def containers_end_first(write: Write, history: History) -> Finding:
    """A kubelet removes a pod, or reports it terminated, only when its containers have stopped, and only a deleted pod."""
    if write.actor != KUBELET or not (write.request.method == "DELETE" or has_ended(write.value)):
        return None
    return not _running(history, write.value) and not write.deletes


@on("pods")
def machines_have_capacity(write: Write, history: History) -> Finding:
    """The pods whose containers run on a machine fit its node's resources, host ports, labels and NoExecute taints."""
    if write.actor != KUBELET or not (node := history.objects.get("nodes", node_of(write.value))):
        return None
    pods = _with_containers(history)
    running = Objects({"nodes": {("", name(node)): node}, "pods": {(uid(pod), name(pod)): pod for pod in pods}})
    filters = placement.capacity_is_kept, placement.ports_are_exclusive, placement.nodes_are_selected
    are_tolerated = all(tolerations(pod, taint) for pod in pods for taint in taints(node, "NoExecute"))
    return are_tolerated and all(placement.find_violation(pod, node, running, filters) is None for pod in pods)


@on("pods")
def containers_start_in_order(write: Write, history: History) -> Finding:
    """A container starts only when the init containers before it have succeeded, and the sidecars before it have started."""
    pod = write.value
    if write.actor != KUBELET or not (inits := items(pod, "spec", "initContainers")):
        return None
    statuses, running = items(pod, "status", "initContainerStatuses"), _running(history, pod)
    for number, (init, status) in enumerate(zip(inits, statuses, strict=True)):
        has_run = _exit_code(status) is not None or _exit_code(status, "lastState") is not None
        is_passed = status["started"] or (has_run and init["image"] != "hangs") if is_sidecar(init) else _exit_code(status) == 0
        if not is_passed and running & {later["name"] for later in (*inits[number + 1 :], *pod["spec"]["containers"])}:
            return False
    return True


@on("pods")
def restarts_follow_the_policy(write: Write, _history: History) -> Finding:
    """A container is restarted only as the restartPolicy says. An init container that has succeeded does not run again."""
    pod = write.value
    policy, sidecars = (
        pod["spec"]["restartPolicy"],
        [init["name"] for init in items(pod, "spec", "initContainers") if is_sidecar(init)],
    )
    limited = [status for status in items(pod, "status", "initContainerStatuses") if status["name"] not in sidecars]
    limited += items(pod, "status", "containerStatuses") if policy != "Always" else []
    restarted = [status for status in limited if status["restartCount"]]
    return policy != "Never" and all(_exit_code(status, "lastState") for status in restarted) if restarted else None


@on("pods")
def ready_pods_serve(write: Write, history: History) -> Finding:
    """A pod is reported ready only if its gates are open, and its containers and sidecars run and have passed their probes."""
    pod = write.value
    if write.actor != KUBELET or not has(pod, "Ready"):
        return None
    serving = [*pod["spec"]["containers"], *filter(is_sidecar, items(pod, "spec", "initContainers"))]
    delays = [at(container, "readinessProbe", "initialDelaySeconds") or 0 for container in serving]
    has_waited = seconds(pod["status"]["startTime"]) + max(delays) <= history.now
    are_open = all(has(pod, gate["conditionType"]) for gate in items(pod, "spec", "readinessGates"))
    running = _running(history, pod)
    return has_waited and are_open and all(its["name"] in running and its["image"] not in ("unready", "hangs") for its in serving)


@on("pods")
def pods_end_for_a_reason(write: Write, history: History) -> Finding:
    """A pod succeeds only if all its containers have, and fails only if none may be restarted. Its end is final."""
    pod = write.value
    if write.old is not None and has_ended(write.old):
        return bool(pod["status"]["phase"] == write.old["status"]["phase"])
    if write.actor != KUBELET or not has_ended(pod) or "startTime" not in pod["status"]:  # a rejected pod has not started
        return None
    codes, policy = [*map(_exit_code, items(pod, "status", "containerStatuses"))], pod["spec"]["restartPolicy"]
    if pod["status"]["phase"] == "Succeeded":
        return all(code == 0 for code in codes) and (policy != "Always" or is_deleted(pod))
    has_failure = any(map(_exit_code, items(pod, "status", "initContainerStatuses"))) or any(codes)
    is_killed = any(status["image"] == "app" and _exit_code(status) for status in pod["status"]["containerStatuses"])
    ends = [at(status, "state", "terminated", "finishedAt") for status in pod["status"]["containerStatuses"]]
    was_punctual = policy != "Always" and not has_failure and all(end and not is_overdue(pod, seconds(end)) for end in ends)
    is_late = is_overdue(pod, history.now) and not was_punctual
    return is_deleted(pod) or is_late or (policy == "Never" and has_failure and not is_killed)


def is_overdue(pod: Object, now: float) -> bool:
    """Whether a pod has passed its activeDeadlineSeconds."""
    return bool(seconds(pod["status"]["startTime"]) + pod["spec"].get("activeDeadlineSeconds", inf) <= now)


@on("pods")
def pod_addresses_are_unique(write: Write, history: History) -> Finding:
    """No two pods whose containers run have the same address."""
    addresses = [address for pod in _with_containers(history) if (address := at(pod, "status", "podIP"))]
    return all(one != other for one, other in combinations(addresses, 2)) if write.actor == KUBELET else None


@converged()
def no_container_is_left(history: History) -> bool:
    """No container runs for a pod that is deleted, has ended, or has passed its deadline."""
    pods = [history.objects.with_uid("pods", uid(pod)) for pod in _with_containers(history)]
    return all(pod is not None and is_active(pod) and not is_overdue(pod, history.now) for pod in pods)
