"""A change that shortens a time to start or to stop gets a warning with both times. The limits agree with simulated clocks."""

from itertools import count, islice, product

import pytest

from kubeproof.conformance.manifests.review.fields.timing import Allowance, list_time_limits
from tests.conformance.manifests.model.test_withdrawals import compare, decode
from tests.conformance.manifests.reading.test_changing import service, web
from tests.conformance.manifests.review.test_fields import change


def probe(**timing):
    return {"tcpSocket": {"port": 80}, **timing}


def sleeps(seconds, hook="preStop"):
    return {"lifecycle": {hook: {"sleep": {"seconds": seconds}}}}


def runs(*command):
    return {"lifecycle": {"preStop": {"exec": {"command": command}}}}


def grace(seconds):
    return {"pod": {"terminationGracePeriodSeconds": seconds}}


LIVE = {"livenessProbe": probe(initialDelaySeconds=5)}
PATIENT = {"startupProbe": probe(failureThreshold=120, periodSeconds=1)}
READY = {"readinessProbe": probe()}
GATE = {"pod": {"readinessGates": [{"conditionType": "example.com/registered"}]}}
CHANGES = {
    "startup probe removed": (READY | LIVE | PATIENT, READY | LIVE, ["restart it, from 119 s to 24 s"]),
    "startup probe": (LIVE | PATIENT, LIVE | {"startupProbe": probe()}, ["from 119 s to 20 s"]),
    "liveness probe": (LIVE, {"livenessProbe": probe(periodSeconds=2)}, ["from 24 s to 4 s"]),
    "one long period": (PATIENT, {"startupProbe": probe(failureThreshold=1, periodSeconds=120)}, ["from 119 s to 0 s"]),
    "made up for": (READY | PATIENT, READY | {"livenessProbe": probe(initialDelaySeconds=100)}, []),
    "behind a startup probe": (LIVE | PATIENT, {"livenessProbe": probe(periodSeconds=1)} | PATIENT, []),
    "first probe": ({}, LIVE, ["a limit of 24 s"]),
    "postStart": (sleeps(9, "postStart"), sleeps(3, "postStart"), ["gets requests, from 9 s to 3 s"]),
    "sleep": (sleeps(20), sleeps(1), ["SIGTERM, from 20 s to 1 s"]),
    "sleep removed": (sleeps(20), {}, ["removes the preStop, and so shortens"]),
    "sleep as a command": (sleeps(20), runs("/bin/sleep", "20s"), []),
    "script": (runs("sh", "-c", "sleep 15 && nginx -s quit"), runs("sh", "-c", "sleep 2; nginx -s quit"), ["15 s to 2 s"]),
    "sleep moved into the image": (sleeps(20), runs("/wait"), []),
    "sleep moved into a variable": (sleeps(20), runs("sh", "-c", "sleep $DELAY"), []),
    "hook that does not wait": (sleeps(20), runs("true"), ["SIGTERM, from 20 s to 0 s"]),
    "unread hook removed": (runs("/wait"), {}, ["removes the preStop of the container"]),
    "sleep beyond the grace period": (runs("sleep", "90"), runs("sleep", "1m"), []),
    "grace period": (
        runs("sleep", "30") | grace(120),
        runs("sleep", "30") | grace(5),
        ["SIGTERM, from 30 s to 5 s", "SIGKILL, from 120 s to 7 s"],
    ),
    "no grace period": ({}, grace(0), ["SIGKILL, from 30 s to 2 s"]),
    "gate removed": (READY | GATE, READY, ["removes the readinessGates, and so sets a limit of 0 s on the time that a load"]),
}


@pytest.mark.parametrize("name", CHANGES)
def test_each_limit_that_shrinks_gets_one_warning(name):
    *versions, texts = CHANGES[name]
    old, new = [[web(replicas=1, **fields), service(80)] for fields in versions]
    found = compare(old, new)
    assert found.count("the change") == len(texts), found
    assert all(text in found for text in texts), found
    assert not compare(new, old)


@pytest.mark.parametrize("others", [[], [service(80, clusterIP="None")]], ids=["no Service", "headless"])
def test_the_time_to_stop_matters_only_behind_a_router(others):
    assert not compare([web(**sleeps(20)), *others], [web(**sleeps(1), **grace(5)), *others])


@pytest.mark.parametrize(("old", "new"), [(3, 2), (3, 4)])
def test_scaling_neither_shortens_a_limit_nor_hides_a_shorter_one(old, new):
    def build(replicas, seconds):
        return [change(web(replicas=replicas), minReadySeconds=seconds), service(80)]

    assert not compare(build(old, 10), build(new, 10))
    assert "the last old one, from 20 s to 10 s" in compare(build(old, 10), build(new, 5))


def test_a_sidecar_gets_sigterm_only_after_the_main_container():
    def build(own, main):
        proxy = {"name": "proxy", "image": "proxy", "restartPolicy": "Always", "ports": [{"containerPort": 81}], **sleeps(own)}
        return [web(pod={"initContainers": [proxy]}, **sleeps(main)), service(81)]

    assert not compare(build(10, 20), build(1, 20))
    assert "proxy gets SIGTERM, from 20 s to 10 s" in compare(build(10, 20), build(10, 1))


def test_a_gate_that_a_namespace_injects_counts():
    def build(state):
        metadata = {"name": "default", "labels": {"elbv2.k8s.aws/pod-readiness-gate-inject": state}}
        return [{"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}, web(**READY), service(80)]

    assert "a load balancer" in compare(build("enabled"), build("disabled"))


def find_limit(allowance, workload):
    version = decode([workload, service(80)])
    limits = list_time_limits(version, version.objects[0], workload["spec"]["replicas"])
    return next(limit.seconds for limit in limits if limit.allowance is allowance)


def test_the_time_to_start_is_the_earliest_kill_for_any_phase_of_the_ticker():
    """The clock counts tenths of a second. The kubelet takes the container for started at 0, since it drops the fraction."""
    for delay, period, failures in product((0, 1, 7), (1, 4), (1, 3)):
        lifetimes = []
        for started, phase in product(range(10), range(10 * period)):
            attempts = (tick for tick in count(phase, 10 * period) if tick >= started and tick // 10 >= delay)
            *_, fatal = islice(attempts, failures)
            lifetimes.append(fatal - started)
        workload = web(livenessProbe=probe(initialDelaySeconds=delay, periodSeconds=period, failureThreshold=failures))
        assert find_limit(Allowance.START, workload) == min(lifetimes) // 10


def test_the_time_to_add_a_pod_is_that_of_the_fastest_rollout():
    """Each pod is ready 3 s after its creation, and available 5 s later."""
    for replicas, (surge, unavailable) in product((3, 4, 7), [(1, 0), (0, 1), (2, 1), (0, 2), (7, 0)]):
        created = []
        for now in count():
            old = replicas - unavailable - sum(now >= time + 8 for time in created)
            if old <= 0:
                break
            created += [now] * (min(replicas, replicas + surge - old) - len(created))
        workload = web(replicas=replicas, readinessProbe=probe(initialDelaySeconds=4))
        strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
        assert find_limit(Allowance.ADD, change(workload, minReadySeconds=5, strategy=strategy)) == now - 3
