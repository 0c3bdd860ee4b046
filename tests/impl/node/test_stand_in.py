"""How the containers of real workloads appear to behave."""

import subprocess
from math import inf
from typing import Any

import pytest

from kubeproof.impl.node.images import Behaviour
from kubeproof.impl.node.scripts import outcome, sum_sleeps
from kubeproof.impl.node.stand_in import Rule, StandIn
from tests.impl.node.world import PODS, World

JOB = {"labels": {"batch.kubernetes.io/job-name": "work"}}
HOOK = {"annotations": {"helm.sh/hook": "test"}}
INIT = {"initContainers": [{"name": "first", "image": "busybox"}]}
NEVER = {"restartPolicy": "Never"}


def world_with(metadata: Any, spec: Any, *rules: str, **container: Any) -> World:
    world = World()
    world.machines[0].behaviours = StandIn([*map(Rule.parse, rules)]).behaviour
    spec = {"nodeName": "node-1", "containers": [{"name": "main", "image": "example.com/shop/web:1"} | container]} | spec
    world.send("POST", PODS, {"metadata": {"name": "pod"} | metadata, "spec": spec})
    return world


def state(world: World, after_s: float = 5) -> str:
    """The phase of the pod, and the state of its container."""
    world.wait(after_s)
    status = world.send("GET", f"{PODS}/pod")["status"]
    container = status["containerStatuses"][0]
    ((name, details),) = container["state"].items()
    return f"{status['phase']} {'ready' if container['ready'] else details.get('exitCode', details.get('reason', name))}"


def annotated(**values: str) -> Any:
    return {"annotations": {f"kubeproof.io/{key.replace('__', '.').replace('_', '-')}": value for key, value in values.items()}}


@pytest.mark.parametrize(
    ("metadata", "spec", "container", "expected"),
    [
        ({}, {}, {}, "Running ready"),
        ({}, NEVER, {}, "Running ready"),
        ({}, INIT, {}, "Running ready"),
        ({}, {"initContainers": [{"name": "first", "image": "envoy", "restartPolicy": "Always"}]}, {}, "Running ready"),
        ({}, {"initContainers": [{"name": "first", "image": "fails"}]}, {}, "Pending PodInitializing"),
        ({}, {}, {"command": ["true"]}, "Running ready"),
        ({}, NEVER, {"args": ["echo", "hello"]}, "Succeeded 0"),
        (JOB, NEVER | INIT, {}, "Succeeded 0"),
        (HOOK, NEVER, {}, "Succeeded 0"),
        (HOOK, {}, {}, "Running ready"),
        (JOB, NEVER, {"image": "registry.k8s.io/pause:3.10"}, "Running ready"),
        (JOB, NEVER, {"image": "unready"}, "Running running"),
        (JOB, NEVER, {"image": "fails", "command": ["true"]}, "Failed 1"),
        (JOB, NEVER, {"command": ["sleep", "60"]}, "Running ready"),
        (JOB, NEVER, {"command": ["sh", "-c"], "args": ["sleep 2; exit 42"]}, "Failed 42"),
        (JOB | annotated(behavior="runs"), NEVER, {}, "Running ready"),
        (JOB | annotated(behavior="fails"), NEVER | INIT, {}, "Failed 1"),
        (JOB | annotated(behavior="slow"), NEVER, {}, "Running running"),
        (JOB | annotated(exit_code="7", run_seconds="2"), NEVER, {}, "Failed 7"),
        (annotated(behavior="fails"), {}, {}, "Running CrashLoopBackOff"),
        (annotated(behavior="unready"), INIT, {}, "Running running"),
        (annotated(behavior="unpullable"), {}, {}, "Pending ImagePullBackOff"),
        (annotated(behavior="pending"), {}, {}, "Pending ContainerCreating"),
        (annotated(behavior="unready", behavior__main="runs"), {}, {}, "Running ready"),
        (annotated(behavior__first="fails"), INIT, {}, "Pending PodInitializing"),
        (
            {},
            {"securityContext": {"runAsNonRoot": True}},
            {"securityContext": {"runAsUser": 0}},
            "Pending CreateContainerConfigError",
        ),
        ({}, {"securityContext": {"runAsNonRoot": True, "runAsUser": 0}}, {"securityContext": {"runAsUser": 7}}, "Running ready"),
        (annotated(behavior="fail"), {}, {}, "Pending CreateContainerConfigError"),
        (annotated(exit_code="256"), {}, {}, "Pending CreateContainerConfigError"),
    ],
)
def test_pods(metadata: Any, spec: Any, container: Any, expected: str) -> None:
    assert state(world_with(metadata, spec, **container)) == expected


@pytest.mark.parametrize(
    ("behavior", "expected"),
    [
        ("runs", []),
        ("fails", [("BackOff", "Back-off restarting failed container main")]),
        ("unpullable", [("BackOff", 'Back-off pulling image "web"')]),
    ],
)
def test_events_say_what_is_wrong(behavior: str, expected: list[tuple[str, str]]) -> None:
    world = world_with(annotated(behavior=behavior), {}, image="web")
    world.machines[0].writes_events = True
    world.wait(60)
    assert [(each["reason"], each["message"]) for each in world.send("GET", "/api/v1/events")["items"]] == expected


def test_a_pod_has_its_sandbox_although_its_image_cannot_be_pulled() -> None:
    world = world_with({}, {}, "web=unpullable")
    assert state(world) == "Pending ImagePullBackOff"
    status = world.send("GET", f"{PODS}/pod")["status"]
    conditions = {each["type"]: each["status"] for each in status["conditions"]}
    assert (conditions["PodReadyToStartContainers"], conditions["Ready"]) == ("True", "False")
    assert status["podIP"]


def test_a_slow_container_becomes_ready_later() -> None:
    world = world_with({}, {}, "web=slow")
    assert [state(world, 29), state(world, 2)] == ["Running running", "Running ready"]


def test_annotations_override_rules_also_while_the_container_runs() -> None:
    world = world_with({}, NEVER, "*=fails", "web=unready", "web=behavior=runs", "web=unpullable")
    states = [state(world)]
    for behavior in ("runs", "fails"):
        world.send("PATCH", f"{PODS}/pod", {"metadata": annotated(behavior=behavior)})
        states.append(state(world))
    assert states == ["Pending ImagePullBackOff", "Running ready", "Failed 1"]


@pytest.mark.parametrize(
    ("pattern", "matches"),
    [
        *((each, True) for each in ("web", "web:1", "web:*", "shop/web", "*/shop/*", "localhost:5000/*", "*@sha256:a")),
        *((each, False) for each in ("we", "web:2", "shop", "localhost", "hop/web")),
    ],
)
def test_patterns(pattern: str, matches: bool) -> None:
    assert Rule.parse(f"{pattern}=fails").matches("localhost:5000/shop/web:1@sha256:a") == matches


@pytest.mark.parametrize("text", ["web", "=fails", "web=", "web=fail", "web=exit=1", "web=exit-code=-1", "web=run-seconds=nan"])
def test_invalid_rules(text: str) -> None:
    with pytest.raises(ValueError, match=r"expected .*, got "):
        Rule.parse(text)


@pytest.mark.parametrize("flags", ["-c", "-ec", "-xc", "-euxc"])
@pytest.mark.parametrize(
    "script",
    [
        "",
        "echo a  'b  c'; exit 3; echo d",
        "false && echo a; echo b",
        "false; echo a",
        "true &&\n echo a\n\nfalse",
        "echo 'a;b' && exit 258",
        "false && true",
    ],
)
def test_scripts_have_the_outcome_that_a_shell_gives_them(script: str, flags: str) -> None:
    real = subprocess.run(["sh", flags, script], capture_output=True, text=True, check=False)
    assert outcome(["/bin/sh", flags, script]) == (0, real.returncode, real.stdout)


@pytest.mark.parametrize("script", ["echo $A", "false || true", "sleep 1 &", "make; exit 1", "echo 'a", "echo -n a", "echo a >b"])
def test_other_scripts_are_not_predicted(script: str) -> None:
    assert outcome(["sh", "-c", script]) is None


@pytest.mark.parametrize(
    ("script", "seconds"),
    [
        ('sleep 10\nif [[ "$A" == 0 ]]; then\n sleep 5; exit 1\nfi\nwork && exec sleep 1m', 70),
        ("while true; do date; sleep 1; done", inf),
        ("while true; do probe && break; sleep 1; done", 0),
        ("work # ; sleep 9\necho '; sleep 9;'; sleep 9 &", 0),
    ],
)
def test_other_scripts_last_as_long_as_they_surely_sleep(script: str, seconds: float) -> None:
    assert sum_sleeps(["bash", "-x", "-c", script]) == seconds


def test_sleep_takes_its_time() -> None:
    assert outcome(["sh", "-c", "sleep 1.5; sleep 2m"]) == (121.5, 0, "")
    assert outcome(["sleep", "infinity"]) == (inf, 0, "")


def make_pod(metadata, **container):
    """Return a pod that is never restarted, and its container."""
    container = {"name": "main", "image": "web"} | container
    return {"metadata": metadata, "spec": NEVER | INIT | {"containers": [container]}}, container


@pytest.mark.parametrize(
    ("metadata", "container", "expected"),
    [
        ({"name": "recycler-for-a"}, {}, Behaviour(1)),
        ({"ownerReferences": [{"kind": "Node"}, {"kind": "Job"}]}, {}, Behaviour(1)),
        ({"ownerReferences": [{"kind": "Node"}]}, {}, Behaviour()),
        (JOB, {"image": "pause"}, Behaviour()),
        (JOB, {"image": "unready"}, Behaviour(is_ready=False)),
        (JOB, {"command": ["sh", "-c", "work; sleep 9"]}, Behaviour(9)),
        ({}, {"securityContext": {"runAsUser": 0}}, Behaviour()),
        ({}, {"securityContext": {"runAsNonRoot": True, "runAsUser": 1}}, Behaviour()),
        (annotated(behavior="succeeds"), {"command": ["sleep", "9"]}, Behaviour(9)),
        (annotated(behavior="fails"), {}, Behaviour(1, 1, is_ready=False)),
        (annotated(behavior="slow") | JOB, {}, Behaviour(30, ready_s=30)),
        (annotated(behavior="stays"), {}, Behaviour(stops=False)),
        (annotated(behavior="runs") | JOB, {}, Behaviour()),
        (annotated(exit_code="0"), {}, Behaviour(1)),
        (annotated(exit_code="3"), {}, Behaviour(1, 3, is_ready=False)),
        (annotated(exit_code="3", run_seconds="9"), {}, Behaviour(9, 3)),
        (annotated(behavior="unready", exit_code="0", run_seconds="0"), {}, Behaviour(1, is_ready=False)),
        (annotated(run_seconds="9", ready_seconds="2", logs="text"), {}, Behaviour(9, ready_s=2)),
    ],
)
def test_settings_are_combined(metadata, container, expected):
    assert StandIn().behaviour(*make_pod(metadata, **container)) == expected


@pytest.mark.parametrize(
    ("metadata", "logs"),
    [({}, "hello\n"), (annotated(logs="a"), "a\n"), (annotated(logs="a\n"), "a\n"), (annotated(logs=""), "")],
)
def test_logs(metadata, logs):
    assert StandIn().logs(*make_pod(metadata, command=["echo"], args=["hello"])) == logs


@pytest.mark.parametrize(
    ("metadata", "command", "stdout", "exit_code"),
    [
        ({}, "false", "", 1),
        ({}, "psql", "", 0),
        (annotated(exec_output="a"), "false", "a\n", 0),
        (annotated(exec_exit_code="3"), "echo", "", 3),
        (annotated(exec_exit_code="invalid"), "echo", "\n", 0),
    ],
)
def test_exec(metadata, command, stdout, exit_code):
    executed = StandIn().execute(*make_pod(metadata), [command])
    assert (executed.stdout, executed.exit_code, bool(executed.stderr)) == (stdout, exit_code, command == "psql")


@pytest.mark.parametrize("command", [["sh", "-c"], ["python", "-c", "true"], ["sh", "-e", "true"], ["sh", "-n", "-c", "true"]])
def test_only_the_script_of_a_plain_shell_is_read(command):
    assert outcome(command) is None
    assert sum_sleeps([*command[:-1], "sleep 9"]) == 0
