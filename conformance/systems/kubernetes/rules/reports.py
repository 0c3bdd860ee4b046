"""Rules that a kubelet's status reports are accurate: container states, probe results, node conditions and heartbeats.

Controllers know a machine only through these reports. The rules (see rule.py) compare each report field by field with the
simulated machine, and check that no container stops without a cause. They complement the lifecycle rules of containers.py, and
like those run only in scripts (scripted/scripts/kubelets.py).
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    has,
    has_ended,
    is_deleted,
    is_sidecar,
    items,
    name,
    node_of,
    parse_epoch_seconds,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.containers import LIFECYCLE, is_overdue, on_report
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED, SCRIPT, Check, Mismatch, expect

if TYPE_CHECKING:
    from kubeproof.impl.node.containers import Container


def _index_statuses(pod: Object | None) -> dict[str, Object]:
    statuses = items(pod, "status", "initContainerStatuses") + items(pod, "status", "containerStatuses")
    return {status["name"]: status for status in statuses}


def _index_specs(pod: Object) -> dict[str, Object]:
    return {spec["name"]: spec for spec in items(pod, "spec", "initContainers") + pod["spec"]["containers"]}


def _get_termination(status: Object) -> Object | None:
    """Return how the latest run of a container has ended, or None if it has not."""
    end: Object | None = at(status, "lastState" if "waiting" in status["state"] else "state", "terminated")
    return end


def _matches_container(status: Object, container: Container, now: float) -> bool:
    run = container.run
    end = _get_termination(status)
    if run is None or run.ends > now:
        return ("running" in status["state"]) == bool(run) and status["restartCount"] == container.restarts and not end
    return end is not None and (end["exitCode"], status["restartCount"]) == (run.exit_code, container.restarts)


def _is_reported_truly(pod: Object, history: History) -> bool:
    containers = {container.name: container for container in history.machines[node_of(pod)].pods[uid(pod)].containers}
    statuses = _index_statuses(pod)
    main = [spec["name"] for spec in pod["spec"]["containers"]]
    if statuses.keys() != containers.keys() or not all(
        _matches_container(statuses[key], containers[key], history.now) for key in statuses
    ):
        return False
    inits = [spec["name"] for spec in items(pod, "spec", "initContainers") if not is_sidecar(spec)]
    if has(pod, "Initialized") and not all(at(statuses[key], "state", "terminated", "exitCode") == 0 for key in inits):
        return False
    if any(status["ready"] and key not in inits and "running" not in status["state"] for key, status in statuses.items()):
        return False
    have_started = all(containers[key].run for key in main)
    runs = any("running" in status["state"] for status in statuses.values())
    is_over = not runs and all("terminated" in statuses[key]["state"] for key in main)
    return has_ended(pod) or (not is_over and pod["status"]["phase"] == ("Running" if have_started else "Pending"))


@on_report(CONVERGED, source=f"{LIFECYCLE}#container-states")
def pods_are_reported_truly(write: Write | None, history: History) -> Check:
    """The phase of a pod and the states of its containers are those on its machine, in each report and in the end.
    Otherwise controllers act on a pod that does not exist."""
    if write and not write.request.path.endswith("/status"):
        return None
    pods = [write.value] if write else [pod for pod in history.objects.all("pods") if not has_ended(pod)]
    for pod in pods:
        if uid(pod) in history.machines[node_of(pod)].pods and not _is_reported_truly(pod, history):
            return Mismatch("the status that it has on its machine", pod["status"], pod)
    return True


@on_report(needs=SCRIPT, source=f"{LIFECYCLE}#container-state-terminated")
def ends_are_final(write: Write, _history: History) -> Check:
    """A container that has ended keeps its exit code and its times until it is restarted.
    Otherwise a failure policy reads the wrong code. A real kubelet replaces them if its runtime loses the container."""
    statuses = _index_statuses(write.value)
    ended = [(old, statuses[key]) for key, old in _index_statuses(write.old).items() if _get_termination(old)]
    for old, new in ended:
        if new["restartCount"] <= old["restartCount"] and _get_termination(new) != _get_termination(old):
            return Mismatch(f"the end {_get_termination(old)} of {old['name']}", _get_termination(new))
    return True if ended else None


def _compute_probe_tolerance_s(spec: Object) -> float:
    """Return how long the probes of a container that hangs fail before it may be killed."""
    probe = spec.get("startupProbe") or spec.get("livenessProbe")
    return probe.get("initialDelaySeconds", 0) + (probe["failureThreshold"] - 1) * probe["periodSeconds"] if probe else inf


@on_report()
def containers_end_for_a_reason(write: Write, history: History) -> Check:
    """A container runs until its work is done, unless its pod ends, its image is replaced, or its probes keep failing.
    Otherwise its work is lost."""
    pod = write.value
    result: Check = None
    if is_deleted(pod) or "startTime" not in pod["status"] or is_overdue(pod, history.now):
        return None
    before = _index_statuses(write.old)
    statuses = _index_statuses(pod)
    for key, spec in _index_specs(pod).items():
        old = before.get(key)
        status = statuses[key]
        end = _get_termination(status) or at(status, "lastState", "terminated")
        if end and old and "running" in old["state"] and end["startedAt"] == old["state"]["running"]["startedAt"]:
            behaviour = history.machines[node_of(pod)].behaviours(pod, spec)
            lasted_s = history.now - parse_epoch_seconds(end["startedAt"])
            is_done = lasted_s >= behaviour.ends_s and end["exitCode"] == behaviour.exit_code
            is_killed = old["image"] != spec["image"] or (not behaviour.is_alive and lasted_s > _compute_probe_tolerance_s(spec))
            if not (is_done or is_killed or (is_sidecar(spec) and has_ended(pod))):
                return Mismatch(f"that {key} still runs", f"the exit code {end['exitCode']} after {lasted_s:g} s")
            result = True
    return result


@on_report(source=f"{LIFECYCLE}#container-probes")
def probes_come_first(write: Write, history: History) -> Check:
    """A container counts as started and as ready only when its probes can have succeeded often enough since its last start.
    Otherwise it gets traffic too early."""
    specs = _index_specs(write.value)
    result: Check = None
    for key, status in _index_statuses(write.value).items():
        if since := at(status, "state", "running", "startedAt"):
            behaviour = history.machines[node_of(write.value)].behaviours(write.value, specs[key] | {"image": status["image"]})
            startup, readiness = (specs[key].get(probe) for probe in ("startupProbe", "readinessProbe"))
            start_s = 0.0
            if startup:
                start_s = startup.get("initialDelaySeconds", 0) if behaviour.is_alive else inf
            repeats_s = (readiness["successThreshold"] - 1) * readiness["periodSeconds"] if readiness else 0
            ready_s = (
                max(start_s, behaviour.ready_s, (at(readiness, "initialDelaySeconds") or 0) + repeats_s)
                if behaviour.is_ready
                else inf
            )
            age_s = history.now - parse_epoch_seconds(since)
            for field, least_s in ("started", start_s), ("ready", ready_s):
                if status[field]:
                    result = expect(age_s >= least_s, f"{key} {field} after {least_s:g} s", f"{age_s:g} s")
                    if not result:
                        return result
    return result


def _check_node(node: Object, history: History) -> Check:
    machine = history.machines[name(node)]
    wanted = {f"{resource}Pressure": f"{resource}Pressure" in machine.pressures for resource in ("Memory", "Disk", "PID")}
    for key, expected in (wanted | {"Ready": machine.is_ready}).items():
        if (status := condition(node, key).get("status")) != str(expected):
            return Mismatch(f"{key}={expected}", status, node)
    return expect(node["status"]["allocatable"] == machine.capacity, str(machine.capacity), node["status"]["allocatable"], node)


@on_report("nodes", "leases", CONVERGED, source="reference/node/node-status/#heartbeats")
def heartbeats_are_true(write: Write | None, history: History) -> Check:
    """A node has the conditions and the capacity of its machine. Its Lease has the time of the last renewal, which is at most a
    quarter of its duration ago. A kubelet that is cut off writes nothing. Otherwise the wrong nodes are taken for dead."""
    if write is None:
        for key in history.machines:
            lease = history.objects.get("leases", key, "kube-node-lease")
            if not lease or history.now - _get_renew_time(lease) > lease["spec"]["leaseDurationSeconds"] / 4:
                return Mismatch(f"a recent renewal of the Lease of {key}", at(lease, "spec", "renewTime"))
        results = (_check_node(node, history) for node in history.objects.all("nodes"))
        return next((result for result in results if not result), True)
    if history.machines[node_of(write.value) or name(write.value)].is_cut_off:
        return Mismatch("no write of a kubelet that is cut off", "one")
    if write.kind == "leases":
        return expect(abs(_get_renew_time(write.value) - history.now) < 1, "the present time", write.value["spec"]["renewTime"])
    return True if write.kind == "pods" else _check_node(write.value, history)


def _get_renew_time(lease: Object) -> float:
    return parse_epoch_seconds(lease["spec"]["renewTime"])
