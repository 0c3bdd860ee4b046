"""What becomes of the containers of a pod, without an API server."""

from itertools import pairwise
from math import inf
from typing import Any

import pytest

from kubeproof.impl.node.containers import KILLED, TERMINATED, Container, Run, changed, started
from kubeproof.impl.node.images import INDEX, Behaviour, by_name
from kubeproof.impl.node.pod_status import problems, reported
from kubeproof.impl.node.pods import NodePod, new_pod, next_time, stop, sync_containers
from kubeproof.impl.node.probes import fails_at

END = 2000.0
SIDECAR = {"image": "app", "restartPolicy": "Always"}


def pod(*images: str, policy: str = "Always", inits: Any = (), **spec: Any) -> Any:
    containers = [{"name": f"c{number}", "image": image} for number, image in enumerate(images)]
    first = [{"name": f"i{number}"} | each for number, each in enumerate(inits)]
    all_of_it = {"containers": containers, "initContainers": first, "restartPolicy": policy} | spec
    return {"metadata": {"namespace": "default", "name": "web", "uid": "u"}, "spec": all_of_it, "status": {"phase": "Pending"}}


def looked_after(value: Any, end: float = END) -> tuple[NodePod, list[tuple[float, str, bool]]]:
    """The pod at the end, and its phase and readiness with the time of each change."""
    known, now, seen = new_pod(value, "10.244.1.2", 0, 0), 0.0, list[tuple[float, str, bool]]()
    while now <= end:
        known = sync_containers(value, known, now)
        value = reported(value, known, "10.0.0.1", now, "2026-01-01T00:00:00Z")
        ready = next(each["status"] == "True" for each in value["status"]["conditions"] if each["type"] == "Ready")
        if not seen or seen[-1][1:] != (value["status"]["phase"], ready):
            seen.append((now, value["status"]["phase"], ready))
        now = next_time(value, known, now)
    return known, seen


@pytest.mark.parametrize(
    ("value", "phases"),
    [
        (pod("app"), [(0, "Running", True)]),
        (pod("registry.example.com/unready:1"), [(0, "Running", False)]),
        (pod("pending"), [(0, "Pending", False)]),
        (pod("done", policy="Never"), [(0, "Running", True), (1, "Succeeded", False)]),
        (pod("done", policy="OnFailure"), [(0, "Running", True), (1, "Succeeded", False)]),
        (pod("fails", policy="Never"), [(0, "Running", True), (1, "Failed", False)]),
        (pod("done", "fails", policy="Never"), [(0, "Running", True), (1, "Failed", False)]),
        (pod("done", "app", policy="Never"), [(0, "Running", True), (1, "Running", False)]),
        (pod("app", inits=[{"image": "done"}, {"image": "done"}]), [(0, "Pending", False), (2, "Running", True)]),
        (pod("app", policy="Never", inits=[{"image": "fails"}]), [(0, "Pending", False), (1, "Failed", False)]),
        (pod("done", policy="Never", inits=[SIDECAR]), [(0, "Running", True), (1, "Running", False), (2, "Succeeded", False)]),
        (pod("app", activeDeadlineSeconds=60), [(0, "Running", True), (61, "Failed", False)]),
    ],
)  # fmt: skip
def test_phases(value: Any, phases: list[tuple[float, str, bool]]) -> None:
    assert looked_after(value)[1] == phases


def test_a_failing_container_is_restarted_with_delays() -> None:
    value = pod("fails")
    known, now, starts = new_pod(value, "", 0, 0), 0.0, list[float]()
    while now < END:
        known = sync_containers(value, known, now)
        if known.containers[0].run and known.containers[0].run.started == now:
            starts.append(now)
        now = next_time(value, known, now)
    assert [later - earlier - 1 for earlier, later in pairwise(starts)][:8] == [0, 10, 20, 40, 80, 160, 300, 300]
    status = reported(value, known, "", starts[-1] + 5, "2026-01-01T00:00:00Z")["status"]
    (container,) = status["containerStatuses"]
    assert (status["phase"], container["state"]["waiting"]["reason"]) == ("Running", "CrashLoopBackOff")
    assert container["lastState"]["terminated"]["exitCode"] == 1


@pytest.mark.parametrize(
    ("image", "probes", "phases"),
    [
        (
            "app",
            {"readinessProbe": {"initialDelaySeconds": 5, "successThreshold": 2}},
            [(0, "Running", False), (15, "Running", True)],
        ),
        (
            "app",
            {"startupProbe": {"initialDelaySeconds": 7}, "readinessProbe": {}},
            [(0, "Running", False), (7, "Running", True)],
        ),
        ("unready", {"livenessProbe": {}}, [(0, "Running", False)]),
    ],
)
def test_probes(image: str, probes: Any, phases: list[tuple[float, str, bool]]) -> None:
    value = pod(image)
    value["spec"]["containers"][0] |= probes
    assert looked_after(value)[1] == phases


def test_a_container_that_hangs_is_killed() -> None:
    value = pod("hangs")
    value["spec"]["containers"][0]["livenessProbe"] = {"periodSeconds": 5}
    known, _ = looked_after(value, end=16)
    assert known.containers[0].restarts == 1
    assert known.containers[0].before == (0, 16, TERMINATED)


@pytest.mark.parametrize(
    ("image", "grace_s", "end"),
    [("app", 30, (0, 11, TERMINATED)), ("app", 0.5, (0, 10.5, KILLED)), ("app", 0, (0, 10, KILLED)), ("done", 30, (0, 1, 0))],
)
def test_the_end(image: str, grace_s: float, end: tuple[float, float, int]) -> None:
    value = pod(image, policy="Never")
    known = sync_containers(value, new_pod(value, "", 0, 0), 0)
    assert stop(stop(known, 10, grace_s), 10.5, grace_s).containers[0].run == end


def test_a_new_image_replaces_the_container() -> None:
    value, new = pod("app:1"), pod("unready:2")
    known = sync_containers(value, new_pod(value, "", 0, 0), 0)
    known = sync_containers(new, known, 10)
    assert known.containers[0].run == (0, 11, TERMINATED)
    (container,) = sync_containers(new, known, 11).containers
    assert (container.image, container.restarts, container.run) == ("unready:2", 1, (11, inf, 0))


def test_values_can_be_compared() -> None:
    value = pod("app", inits=[{"image": "done"}])
    known = new_pod(value, "", 0, 0)
    assert hash(sync_containers(value, known, 0)) == hash(sync_containers(value, known, 0)) != hash(known)


def report_at(value, end):
    """Return a pod as it is reported so long after it has come to a node whose clock is an hour ahead, at time 100."""
    known, now = new_pod(value, "10.244.1.2", 100, 3600), 100
    while now <= 100 + end:
        known = sync_containers(value, known, now)
        value = reported(value, known, "10.0.0.1", now, "2026-01-01T00:00:00Z")
        now = next_time(value, known, now)
    return value


def describe(status):
    [(state, details)] = status["state"].items()
    return " ".join([details.get("reason", state), *[flag for flag in ("started", "ready") if status[flag]]])


READY = "running started ready"
DONE, FAILS = {"image": "done"}, {"image": "fails"}
SLOW_SIDECAR = SIDECAR | {"startupProbe": {"initialDelaySeconds": 5}}


@pytest.mark.parametrize(
    ("value", "end", "states"),
    [
        (pod("pending"), 0, ["ContainerCreating"]),
        (pod("app", inits=[{"image": "pending"}]), 0, ["ContainerCreating", "PodInitializing"]),
        (pod("app", inits=[DONE]), 9, ["Completed ready", READY]),
        (pod("app", inits=[FAILS]), 9, ["CrashLoopBackOff", "PodInitializing"]),
        (pod("app", inits=[FAILS], policy="Never"), 9, ["Error", "PodInitializing"]),
        (pod("app", "app", inits=[SLOW_SIDECAR]), 4, ["running", "PodInitializing", "PodInitializing"]),
        (pod("app", inits=[SLOW_SIDECAR]), 5, [READY, READY]),
        (pod("app", inits=[SLOW_SIDECAR | DONE]), 9, ["CrashLoopBackOff", "PodInitializing"]),
        (pod("done", "fails", "unready", policy="OnFailure"), 9, ["Completed", "CrashLoopBackOff", "running started"]),
        (pod("done"), 9, ["CrashLoopBackOff"]),
        (pod("app", activeDeadlineSeconds=5), 5, [READY]),
        (pod("app", activeDeadlineSeconds=5), 6, ["Error"]),
    ],
)
def test_the_states_of_containers(value, end, states):
    status = report_at(value, end)["status"]
    assert [*map(describe, status.get("initContainerStatuses", []) + status["containerStatuses"])] == states


UNREADY = {"Ready": "ContainersNotReady", "ContainersReady": "ContainersNotReady"}
NO_SANDBOX = {"PodReadyToStartContainers": None}
GATES = [{"conditionType": "a"}, {"conditionType": "b"}]


def open_gates(value, gates):
    value["status"]["conditions"] = [{"type": gate, "status": "True"} for gate in gates]
    return value


@pytest.mark.parametrize(
    ("value", "reasons"),
    [
        (pod("app", inits=[DONE, SIDECAR]), {}),
        (pod("pending"), UNREADY | NO_SANDBOX),
        (pod("pending", "app"), UNREADY),
        (pod("app", inits=[FAILS]), UNREADY | {"Initialized": "ContainersNotInitialized"}),
        (pod("app", inits=[SIDECAR | FAILS]), UNREADY),
        (pod("done", policy="Never"), NO_SANDBOX | dict.fromkeys(UNREADY, "PodCompleted")),
        (pod("fails", policy="Never"), NO_SANDBOX | dict.fromkeys(UNREADY, "PodFailed")),
        (pod("unready", readinessGates=GATES), UNREADY),
        (open_gates(pod("app", readinessGates=GATES), "a"), {"Ready": "ReadinessGatesNotReady"}),
        (open_gates(pod("app", readinessGates=GATES), "ab"), {}),
    ],
)
def test_the_conditions_that_are_false(value, reasons):
    conditions = report_at(value, 9)["status"]["conditions"]
    assert {condition["type"]: condition.get("reason") for condition in conditions if condition["status"] != "True"} == reasons


@pytest.mark.parametrize(
    ("value", "phase", "reason"),
    [
        (pod("app", "pending"), "Pending", None),
        (pod("done", policy="Never", activeDeadlineSeconds=1), "Succeeded", None),
        (pod("done", activeDeadlineSeconds=5), "Failed", "DeadlineExceeded"),
        (pod("pending", activeDeadlineSeconds=5), "Failed", "DeadlineExceeded"),
        (pod("fails", "app", policy="Never"), "Running", None),
    ],
)
def test_the_last_phase_and_its_reason(value, phase, reason):
    status = report_at(value, 60)["status"]
    initialized = next(condition for condition in status["conditions"] if condition["type"] == "Initialized")
    assert (status["phase"], status.get("reason")) == (phase, reason)
    assert (initialized.get("reason") == "PodCompleted") == (phase == "Succeeded")


def test_a_restarted_container_has_a_new_id_and_times_of_the_clock_of_its_node():
    first, second = (report_at(pod("fails"), end)["status"]["containerStatuses"][0] for end in (0, 1))
    assert first["containerID"] != second["containerID"]
    assert second["imageID"].startswith("fails@sha256:")
    assert second["state"]["running"]["startedAt"] == second["lastState"]["terminated"]["finishedAt"] == "1970-01-01T01:01:41Z"


def test_a_problem_is_reported_once():
    crashing = report_at(pod("fails", "pending"), 9)
    assert [report.message for report in problems(pod(), crashing)] == ["Back-off restarting failed container c0"]
    assert [*problems(crashing, crashing)] == []


@pytest.mark.parametrize(("ran_s", "delay_s"), [(600, 80), (601, 10)])
def test_the_backoff_is_reset_after_ten_minutes_without_a_crash(ran_s, delay_s):
    container = Container("main", "app", Behaviour(), Run(100, 100 + ran_s), delay_s=40)
    assert started(container, 1000).delay_s == delay_s


@pytest.mark.parametrize(
    ("ends", "now", "run"), [(inf, 110, (100, 120, 3)), (inf, 130, (100, 130, 3)), (105, 110, (100, 105, 0))]
)
def test_new_settings_do_not_change_the_past(ends, now, run):
    assert changed(Container("main", "app", Behaviour(), Run(100, ends)), Behaviour(20, 3), now).run == run


@pytest.mark.parametrize(
    ("spec", "is_alive", "time"),
    [
        ({}, False, inf),
        ({"livenessProbe": {"initialDelaySeconds": 5}}, True, inf),
        ({"livenessProbe": {"initialDelaySeconds": 5}}, False, 135),
        ({"livenessProbe": {"initialDelaySeconds": 5}, "startupProbe": {"failureThreshold": 30}}, False, 400),
    ],
)
def test_a_startup_probe_fails_instead_of_the_liveness_probe(spec, is_alive, time):
    assert fails_at(spec, Behaviour(is_alive=is_alive), Run(100)) == time


@pytest.mark.parametrize(("index", "exit_code"), [("1", 0), ("2", 1)])
def test_an_image_may_fail_for_one_completion_index(index, exit_code):
    assert by_name({"metadata": {"annotations": {INDEX: index}}}, {"image": "fails-2:1"}) == Behaviour(1, exit_code)
