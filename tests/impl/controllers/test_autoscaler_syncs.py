"""Single syncs of a HorizontalPodAutoscaler, with the arithmetic of pkg/controller/podautoscaler."""

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.autoscaler import autoscaler
from kubeproof.impl.controllers.autoscaler_limits import History, limited
from kubeproof.impl.controllers.autoscaler_metrics import USAGE, NoMetric, Workload, proposal
from tests.impl.syncs import (
    NOW,
    ago,
    edit,
    make,
    make_pod,
    sync,
)

CONTROLLER = autoscaler(DEFAULT)
UTILIZATION = {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}
CPU = {"type": "Resource", "resource": UTILIZATION}
REQUESTS = {"resources": {"requests": {"cpu": "1"}}}
LIMITS = {"minReplicas": 2, "maxReplicas": 20}
TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
WEB = make("HorizontalPodAutoscaler", spec=LIMITS | {"scaleTargetRef": TARGET, "metrics": [CPU]})
SCALE = make("Deployment", spec={"replicas": 2}, status={"selector": "app=web", "replicas": 2})


def make_users(text, **spec):
    """Return pods that request one processor, from their usages and states: `0.5, 1 unready, -`."""
    pods = []
    for number, part in enumerate(text.split(", ")):
        usage, _, state = part.partition(" ")
        metadata = {"annotations": {USAGE: "" if usage == "-" else f"cpu={usage}"}}
        pods.append(make_pod(str(number), state, metadata=metadata, spec={"containers": [{"name": "main"} | REQUESTS]} | spec))
    return [edit(pod, status={"startTime": ago(100)}) for pod in pods]


@pytest.mark.parametrize(
    ("usages", "replicas"),
    [
        ("1, 1, 1, 1", 8),
        ("0.55, 0.55, 0.55, 0.55", 4),
        ("1, 1, 9 failed, 9 deleted", 4),
        ("2, 2, 9 unready, - pending", 8),
        ("0.6, 0.6, -, -", 4),
        ("0.6, 0.6, 0.6 unready, - pending", 4),
        ("1, 1.1, -, -", 4),
        ("0.1, 0.1, 0.1, -", 3),
        ("0.1, 0.1, -, -", 4),
        ("0.1, 0.1, 9 unready, - pending", 1),
    ],
)
def test_pods_without_a_reliable_metric_dampen_a_change(usages, replicas):
    assert proposal(Workload(WEB, make_users(usages), 4, 4, NOW), CPU).replicas == replicas


@pytest.mark.parametrize(
    ("age_s", "unready_s", "percent"),
    [(600, 10, 150), (600, 590, 100), (200, 10, 100), (None, 10, 100)],
)
def test_an_unready_pod_counts_if_it_is_old_and_has_been_ready(age_s, unready_s, percent):
    ready, other = make_users("1, 2")
    conditions = [{"type": "Ready", "status": "False", "lastTransitionTime": ago(unready_s)}]
    other["status"] = {"phase": "Running", "conditions": conditions} | ({"startTime": ago(age_s)} if age_s else {})
    assert proposal(Workload(WEB, [ready, other], 2, 2, NOW), CPU).status["resource"]["current"]["averageUtilization"] == percent


@pytest.mark.parametrize(("target", "replicas"), [("1m", -(2**31)), ("2m", 2**30)])
def test_a_number_of_replicas_overflows(target, replicas):
    metric = {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "AverageValue", "averageValue": target}}}
    assert proposal(Workload(WEB, make_users(f"{2**31}m"), 1, 1, NOW), metric).replicas == replicas


def test_a_utilization_wraps_around():
    found = proposal(Workload(WEB, make_users(f"{(2**32 + 100) * 10}m"), 1, 1, NOW), CPU)
    assert (found.replicas, found.status["resource"]["current"]["averageUtilization"]) == (2, 100)


@pytest.mark.parametrize(
    ("spec", "percent"),
    [
        ({"resources": {"requests": {"cpu": "4"}}}, 25),
        ({"initContainers": [{"name": "sidecar", "restartPolicy": "Always"} | REQUESTS, {"name": "init"}]}, 50),
    ],
)
def test_the_request_of_a_pod(spec, percent):
    assert (
        proposal(Workload(WEB, make_users("1", **spec), 1, 1, NOW), CPU).status["resource"]["current"]["averageUtilization"]
        == percent
    )


@pytest.mark.parametrize(
    ("metric", "problem"),
    [
        (CPU, "request no cpu"),
        ({"type": "ContainerResource", "containerResource": UTILIZATION | {"container": "x"}}, "no ready pod has a usage"),
    ],
)
def test_a_utilization_needs_a_request(metric, problem):
    with pytest.raises(NoMetric, match=problem):
        proposal(Workload(WEB, make_users("1", resources={"requests": {"cpu": "0"}}), 1, 1, NOW), metric)


@pytest.mark.parametrize("other", ["- pending", "9"])
@pytest.mark.parametrize(("target", "replicas"), [(UTILIZATION["target"], 12), ({"averageValue": "500m"}, 8)])
def test_a_pod_without_the_container_has_no_usage_and_no_request(other, target, replicas):
    metric = {"type": "ContainerResource", "containerResource": {"name": "cpu", "container": "main", "target": target}}
    pods = [*make_users("2, 2"), make_users(f"-, -, {other}", containers=[{"name": "other"}])[-1]]
    assert proposal(Workload(WEB, pods, 2, 2, NOW), metric).replicas == replicas


def behave(select="Max"):
    policies = [{"type": "Pods", "value": 2, "periodSeconds": 60}, {"type": "Percent", "value": 45, "periodSeconds": 60}]
    rules = {"selectPolicy": select, "policies": policies, "stabilizationWindowSeconds": 60}
    return LIMITS | {"behavior": {"scaleUp": rules, "scaleDown": rules}}


@pytest.mark.parametrize(
    ("spec", "past", "proposed", "wanted", "reason"),
    [
        (LIMITS, {}, 99, 20, "TooManyReplicas"),
        (LIMITS, {}, 1, 2, "TooFewReplicas"),
        (LIMITS, {"proposals": [(NOW - 299, 8), (NOW - 300, 9)]}, 3, 8, "ScaleDownStabilized"),
        (behave(), {"proposals": [(NOW - 59, 11)]}, 14, 11, "ScaleUpStabilized"),
        (behave(), {}, 14, 14, "DesiredWithinRange"),
        (behave(), {}, 99, 15, "ScaleUpLimit"),
        (behave(), {}, 1, 5, "ScaleDownLimit"),
        (behave("Min"), {}, 99, 12, "ScaleUpLimit"),
        (behave("Min"), {"changes": [(NOW - 59, 1)]}, 99, 11, "ScaleUpLimit"),
        (behave("Disabled"), {}, 1, 10, "ScaleDownLimit"),
    ],
)
def test_the_limits_of_a_change_from_ten_replicas(spec, past, proposed, wanted, reason):
    replicas, conditions = limited(spec, History(**past), 10, proposed, NOW)
    assert replicas == wanted
    assert reason in [condition.reason for condition in conditions]


@pytest.mark.parametrize(
    ("cached", "fails", "written", "reason"),
    [
        ([SCALE], {}, [4], "SuccessfulRescale"),
        ([SCALE], {"PUT deployments": [409]}, [4, 4], "SuccessfulRescale"),
        ([SCALE], {"PUT deployments": 400}, [4], "FailedUpdateScale"),
        ([SCALE], {"GET": 400}, [], "FailedGetScale"),
        ([edit(SCALE, spec={"replicas": 1})], {}, [2], "SuccessfulRescale"),
        ([edit(SCALE, spec={"replicas": 21})], {}, [20], "SuccessfulRescale"),
        ([edit(SCALE, status={"selector": "(("})], {}, [], "InvalidSelector"),
    ],
)
def test_the_writes_of_a_scale(cached, fails, written, reason):
    done = sync(CONTROLLER, WEB, *make_users("1, 1"), *cached, fails=fails)
    assert ([body["spec"]["replicas"] for body in done.select("PUT deployments")], done.reasons) == (written, [reason])


def test_a_rescale_is_remembered_for_policies():
    assert sync(CONTROLLER, edit(WEB, spec=behave()), edit(SCALE, spec={"replicas": 1})).memory.changes == ((NOW, 1),)


def test_a_rescale_is_reported_and_its_proposal_is_remembered():
    done = sync(CONTROLLER, WEB, SCALE, *make_users("1, 1"), fails={"PUT horizontal": 409})
    assert (done.memory, done.has_failed) == (History(((NOW, 2), (NOW, 4))), True)
    assert [done.status[name] for name in ("currentReplicas", "desiredReplicas", "lastScaleTime")] == [2, 4, ago(0)]
    assert [*done.conditions.values()] == ["SucceededRescale", "ValidMetricFound", "DesiredWithinRange"]
