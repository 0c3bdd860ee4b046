"""Workloads: kinds that create pods from a template."""

import pytest

from tests.impl.apiserver.client import Client, causes, in_default, rejections

LABELS = {"app": "web"}
POD = {"containers": [{"name": "a", "image": "a"}]}
TEMPLATE = {"metadata": {"labels": LABELS}, "spec": POD}
WEB = {"selector": {"matchLabels": LABELS}, "template": TEMPLATE}
ONCE = {"template": {"spec": POD | {"restartPolicy": "Never"}}}
INDEXED = ONCE | {"completionMode": "Indexed", "completions": 5}
JOBS = "/apis/batch/v1/namespaces/default/jobs"


def rejected(kind, spec):
    return rejections(f"/apis/apps/v1/namespaces/default/{kind}", {"spec": WEB | spec})


@pytest.mark.parametrize("kind", ["deployments", "replicasets", "daemonsets", "statefulsets"])
def test_every_workload_selects_its_pods_for_ever(kind):
    assert rejected(kind, {}) == ""
    assert "spec.template.metadata.labels Invalid" in rejected(kind, {"selector": {"matchLabels": {"app": "x"}}})
    template = TEMPLATE | {"spec": POD | {"restartPolicy": "Never", "activeDeadlineSeconds": 5}}
    assert {"spec.template.spec.restartPolicy NotSupported", "spec.template.spec.activeDeadlineSeconds Forbidden"} <= {
        *rejected(kind, {"template": template}).split(", ")
    }
    metadata = {"labels": LABELS | {"-": ""}, "annotations": {"-": ""}}
    assert rejected(kind, {"template": {"metadata": metadata, "spec": POD}}) == (
        "spec.template.annotations Invalid, spec.template.labels Invalid"
    )


@pytest.mark.parametrize(
    ("strategy", "expected"),
    [
        ({"type": "Recreate"}, ""),
        ({"type": "Recreate", "rollingUpdate": {}}, "spec.strategy.rollingUpdate Forbidden"),
        ({"type": "X"}, "spec.strategy NotSupported"),
        ({"rollingUpdate": {"maxSurge": 0, "maxUnavailable": "0%"}}, "spec.strategy.rollingUpdate.maxUnavailable Invalid"),
        (
            {"rollingUpdate": {"maxSurge": "x", "maxUnavailable": "101%"}},
            "spec.strategy.rollingUpdate.maxSurge Invalid, spec.strategy.rollingUpdate.maxUnavailable Invalid",
        ),
    ],
)
def test_strategies_of_deployments(strategy, expected):
    assert rejected("deployments", {"strategy": strategy}) == expected


@pytest.mark.parametrize(
    ("strategy", "expected"),
    [
        ({"type": "OnDelete"}, ""),
        ({"type": "X"}, "spec.updateStrategy NotSupported"),
        ({"rollingUpdate": {"maxUnavailable": 0}}, "spec.updateStrategy.rollingUpdate.maxUnavailable Required"),
        ({"rollingUpdate": {"maxSurge": 1}}, "spec.updateStrategy.rollingUpdate.maxSurge Invalid"),
        ({"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}, ""),
    ],
)
def test_strategies_of_daemon_sets(strategy, expected):
    assert rejected("daemonsets", {"updateStrategy": strategy}) == expected


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        ({"replicas": 2, "readyReplicas": 1, "collisionCount": 2}, set()),
        ({"replicas": 2}, {"collisionCount"}),
        ({"updatedReplicas": -1, "collisionCount": 1, "observedGeneration": -1}, {"observedGeneration", "updatedReplicas"}),
        ({"replicas": 1, "availableReplicas": 1, "collisionCount": 1}, {"availableReplicas"}),
    ],
)
def test_numbers_of_pods(status, expected):
    client, path = Client(), "/apis/apps/v1/namespaces/default/deployments"
    value = client.create("a", path, spec=WEB)
    client.patch(f"{path}/a/status", {"status": {"collisionCount": 1}})
    value["metadata"].pop("resourceVersion")
    code, answer = client.send("PUT", f"{path}/a/status", value | {"status": status})
    assert code == 200 if not expected else {field.removeprefix("status.") for field, _ in causes(answer)} == expected


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (ONCE, ""),
        ({"template": {"spec": POD}}, "spec.template.spec.restartPolicy Required"),
        (ONCE | {"managedBy": "example.com/x"}, ""),
        (ONCE | {"managedBy": "x" * 64}, "spec.managedBy Invalid, spec.managedBy TooLong"),
        (
            ONCE | {"successPolicy": {}, "maxFailedIndexes": 1},
            "spec.backoffLimitPerIndex Required, spec.maxFailedIndexes Invalid, spec.successPolicy Invalid",
        ),
        (INDEXED | {"backoffLimitPerIndex": 1, "maxFailedIndexes": 6}, "spec.maxFailedIndexes Invalid"),
        (
            INDEXED | {"completions": 200_000, "backoffLimitPerIndex": 1, "parallelism": 10_001},
            "spec.maxFailedIndexes Required, spec.parallelism Invalid",
        ),
        (INDEXED | {"successPolicy": {}}, "spec.successPolicy.rules Required"),
        (INDEXED | {"successPolicy": {"rules": [{"succeededIndexes": "0,2-4", "succeededCount": 4}]}}, ""),
        (
            INDEXED
            | {"successPolicy": {"rules": [{}, {"succeededIndexes": "2,1"}, {"succeededIndexes": "0-1", "succeededCount": 3}]}},
            "spec.successPolicy.rules[0] Required, spec.successPolicy.rules[1].succeededIndexes Invalid, "
            "spec.successPolicy.rules[2].succeededCount Invalid",
        ),
        (
            ONCE
            | {"podFailurePolicy": {"rules": [{"action": "FailIndex"}, {"onExitCodes": {"values": [0, 0], "operator": "In"}}]}},
            "spec.podFailurePolicy.rules[0] Invalid, spec.podFailurePolicy.rules[0].action Invalid, "
            "spec.podFailurePolicy.rules[1].action Required, spec.podFailurePolicy.rules[1].onExitCodes.values[0] Invalid, "
            "spec.podFailurePolicy.rules[1].onExitCodes.values[1] Duplicate, "
            "spec.podFailurePolicy.rules[1].onExitCodes.values[1] Invalid",
        ),
    ],
)
def test_jobs(spec, expected):
    assert rejections(JOBS, {"spec": spec}) == expected


@pytest.mark.parametrize(
    ("status", "change", "expected"),
    [
        ({}, {"image": "b"}, {"spec.template.spec"}),
        ({}, {"resources": {"limits": {"cpu": "1"}}}, set()),
        ({"active": 1}, {"resources": {"limits": {"cpu": "1"}}}, {"spec.template"}),
    ],
)
def test_a_suspended_job_may_change_what_its_pods_need(status, change, expected):
    client = Client()
    client.create("a", JOBS, spec=ONCE | {"suspend": True})
    job = client.patch(f"{JOBS}/a/status", {"status": status})
    job["spec"]["template"]["spec"]["containers"][0].update(change)
    code, answer = client.send("PUT", f"{JOBS}/a", job)
    assert code == 200 if not expected else {field for field, _ in causes(answer)} == expected


def true(*types):
    return [{"type": each, "status": "True"} for each in types]


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        ({"startTime": "2026-01-01T00:00:00Z", "completedIndexes": "0,2-3"}, set()),
        ({"completedIndexes": "0,5", "failedIndexes": "1"}, {"completedIndexes", "failedIndexes"}),
        (
            {"uncountedTerminatedPods": {"succeeded": ["", "a"], "failed": ["a"]}},
            {"uncountedTerminatedPods.succeeded[0]", "uncountedTerminatedPods.failed[0]"},
        ),
        ({"conditions": true("Complete", "SuccessCriteriaMet"), "active": 1}, {"active", "startTime", "completionTime"}),
        ({"conditions": true("Failed")}, {"conditions", "startTime"}),
        ({"active": -1}, {"active", "ready"}),
        ({"ready": 1, "completionTime": "2026-01-01T00:00:00Z"}, {"ready", "completionTime"}),
    ],
)
def test_the_status_of_jobs(status, expected):
    client = Client()
    job = client.create("a", JOBS, spec=INDEXED)
    code, answer = client.send("PUT", f"{JOBS}/a/status", job | {"status": status})
    assert code == 200 if not expected else {field.removeprefix("status.") for field, _ in causes(answer)} == expected


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"schedule": "*/5 8-17,,20 * jan mon-fri"}, ""),
        ({"schedule": "@every 1h30m", "timeZone": "Europe/Berlin"}, ""),
        ({"schedule": "60 * * * *"}, "spec.schedule Invalid"),
        ({"schedule": "TZ=UTC 0 * * * *", "timeZone": "Local"}, "spec.schedule Invalid, spec.timeZone Invalid"),
        ({"concurrencyPolicy": "X"}, "spec.concurrencyPolicy NotSupported, spec.schedule Required"),
        (
            {"schedule": "@daily", "jobTemplate": {"spec": ONCE | {"selector": {}, "manualSelector": True}}},
            "spec.jobTemplate.spec.manualSelector NotSupported, spec.jobTemplate.spec.selector Invalid",
        ),
    ],
)
def test_cron_jobs(spec, expected):
    assert rejections("/apis/batch/v1/namespaces/default/cronjobs", {"spec": {"jobTemplate": {"spec": ONCE}} | spec}) == expected


def test_templates_alone_have_a_generation():
    client = Client()
    path = in_default("podtemplates")
    assert client.create("a", path, template=TEMPLATE)["metadata"]["generation"] == 1
    assert client.patch(f"{path}/a", {"metadata": {"labels": {"a": "b"}}})["metadata"]["generation"] == 1
    assert client.patch(f"{path}/a", {"template": {"spec": {"nodeName": "n"}}})["metadata"]["generation"] == 2


def test_limits_beside_on_delete_are_zero():
    spec = WEB | {"updateStrategy": {"type": "OnDelete", "rollingUpdate": {}}}
    created = Client().create("web", "/apis/apps/v1/namespaces/default/daemonsets", spec=spec)
    assert created["spec"]["updateStrategy"]["rollingUpdate"] == {"maxUnavailable": 0, "maxSurge": 0}
