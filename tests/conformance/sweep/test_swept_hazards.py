"""Each hazard of a sweep is found in writes that have it, and not in the same writes without their last one."""

from types import SimpleNamespace

import pytest

from kubeproof.conformance.sweep.hazards import Hazards
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.control_plane.manifests import alone, pod_spec

API_VERSIONS = {"Job": "batch/v1", "CronJob": "batch/v1", "StatefulSet": "apps/v1", "DaemonSet": "apps/v1"}
READY = {"conditions": [{"type": "Ready", "status": "True"}]}
COMPLETE = {"conditions": [{"type": "Complete", "status": "True"}]}


def make(kind, name, owner=None, uid=None, status=(), labels=(), **spec):
    metadata = {"name": name, "uid": uid or name, "labels": {"app": "web", "kubernetes.io/hostname": name, **dict(labels)}}
    if kind != "Node":
        metadata["namespace"] = "default"
    if owner:
        reference = {key: owner[key] for key in ("apiVersion", "kind")} | {key: owner["metadata"][key] for key in ("name", "uid")}
        metadata["ownerReferences"] = [reference | {"controller": True}]
    return {"apiVersion": API_VERSIONS.get(kind, "v1"), "kind": kind, "metadata": metadata, "spec": spec, "status": dict(status)}


def write(old, new, actor="", path=""):
    return Write(actor, f"{(new or old)['kind'].lower()}s", old, new, Request("POST", path))


def create(*values):
    return [write(None, value) for value in values]


def bind(name, **spec):
    pod = make("Pod", name, **spec)
    return [write(None, pod), write(pod, pod | {"spec": spec | {"nodeName": "node"}}, path="/binding")]


NODE = make("Node", "node", status={"allocatable": {"cpu": "4", "pods": "110"}})
APART = pod_spec("1") | {"affinity": alone("web")}
JOB = make("Job", "job", completions=1, parallelism=1)
DONE = JOB | {"status": {"succeeded": 1}}
SUCCEEDED = make("Pod", "first", JOB, status={"phase": "Succeeded"}, **pod_spec())
CRON_JOB = make("CronJob", "cron", concurrencyPolicy="Forbid")
RUN = make("Job", "cron-1", CRON_JOB)
DAEMONS = make("DaemonSet", "daemons")
SET = make(
    "StatefulSet", "db", status={"updateRevision": "new"}, replicas=1, volumeClaimTemplates=[{"metadata": {"name": "data"}}]
)
OLD, NEW = (make("Pod", "db-0", SET, uid, labels={"controller-revision-hash": uid}, **pod_spec()) for uid in ("old", "new"))
CLAIM = make("PersistentVolumeClaim", "data-db-0")
BUDGET = make("PodDisruptionBudget", "budget", status={"desiredHealthy": 1}, selector={"matchLabels": {"app": "web"}})
HEALTHY = [make("Pod", name, status=READY, **pod_spec()) for name in "ab"]
CASES = {
    "broken_anti_affinity": [*create(NODE), *bind("a", **APART), *bind("b", **APART)],
    "overcommitted_node": [*create(NODE), *bind("a", **pod_spec("3")), *bind("b", **pod_spec("3"))],
    "more_pods": create(DAEMONS, *[make("Pod", name, DAEMONS, **pod_spec()) for name in "ab"]),
    "miscounted_job": [*create(JOB, SUCCEEDED), write(JOB, DONE), write(DONE, JOB | {"status": {"succeeded": 2}})],
    "repeated_work": [*create(JOB, SUCCEEDED), write(JOB, DONE), *create(make("Pod", "second", JOB, **pod_spec()))],
    "concurrent_jobs": create(CRON_JOB, RUN, make("Job", "cron-2", CRON_JOB)),
    "unexpected_job": [*create(CRON_JOB, RUN), write(RUN, RUN | {"status": COMPLETE})],
    "deleted_claim": [*create(SET, CLAIM), write(CLAIM, None)],
    "deleted_replacement": [
        *create(SET, OLD),
        write(OLD, None, "statefulset-controller"),
        *create(NEW),
        write(NEW, None, "statefulset-controller"),
    ],
    "exceeded_budget": [*create(BUDGET, *HEALTHY), *[write(pod, None, path="/eviction") for pod in HEALTHY]],
}


def find_hazards(writes):
    history = History(0, Cloud())
    cluster = SimpleNamespace(components=[], connections=SimpleNamespace(taps=[]))
    hazards = Hazards(
        SimpleNamespace(cluster=cluster, safety=SimpleNamespace(history=history), recording=SimpleNamespace(line=1))
    )
    for revision, each in enumerate(writes, 1):
        history.add(each._replace(revision=revision))
        hazards.take_write(each)
    hazards.conclude()
    return [*hazards.findings]


@pytest.mark.parametrize("hazard", CASES)
def test_a_hazard_begins_with_the_write_that_causes_it(hazard):
    assert (find_hazards(CASES[hazard][:-1]), find_hazards(CASES[hazard])) == ([], [hazard])
