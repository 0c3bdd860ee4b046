"""A change gets a warning if it lets pods overlap that could not before, and an ordinary one gets none."""

import pytest

from tests.conformance.manifests import builders as b
from tests.conformance.manifests.applications import MOUNTS_CLAIM, claim, read_versions, task
from tests.conformance.manifests.reading.test_changing import web

RECREATE = {"strategy": {"type": "Recreate"}}


def make(kind="Deployment", replicas=1, *, writes=False, **spec):
    container = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]} if writes else {}
    value = web(pod=MOUNTS_CLAIM if writes else None, **container)
    own = {name: value["spec"][name] for name in ("selector", "template")}
    return value | {"kind": kind, "spec": own | spec | ({} if kind == "DaemonSet" else {"replicas": replicas})}


def roll(surge, key="strategy"):
    return {key: {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": 0 if surge else 1}}}


def schedule(**spec):
    return b.namespaced("CronJob", "task", schedule="@daily", jobTemplate={"spec": task({})["spec"]}, **spec) | {
        "apiVersion": "batch/v1"
    }


CHANGES = {
    "no Recreate": (make(**RECREATE), make(), True),
    "a surge of one pod": (make(**roll(0)), make(**roll(1)), True),
    "a surge of daemons": (make("DaemonSet"), make("DaemonSet", **roll(1, "updateStrategy")), True),
    "a second writer": (make(writes=True, **RECREATE), make(replicas=2, writes=True, **RECREATE), True),
    "no StatefulSet": (make("StatefulSet"), make(), True),
    "concurrent Jobs": (schedule(concurrencyPolicy="Forbid"), schedule(), True),
    "Recreate stays": (make(**RECREATE), make(minReadySeconds=1, **RECREATE), False),
    "Recreate comes": (make(), make(**RECREATE), False),
    "more replicas": (make(), make(replicas=3), False),
    "more writers": (make(replicas=2, writes=True), make(replicas=3, writes=True), False),
    "a surge of many": (make(replicas=3, **roll(0)), make(replicas=3, **roll(1)), False),
    "no pods": (make(replicas=0, **RECREATE), make(replicas=0), False),
}


@pytest.mark.parametrize("name", CHANGES)
def test_only_a_new_overlap_gets_a_warning(name):
    old, new, overlaps = CHANGES[name]
    risks = read_versions([new], [old]).risks
    assert [risk.accepted_as for risk in risks if risk.code == "overlap"] == ["withdrawn"] * overlaps


@pytest.mark.parametrize(
    ("mode", "strategy", "overlaps"),
    [("ReadWriteMany", {}, False), ("ReadWriteMany", RECREATE, True), ("ReadWriteOnce", {}, True)],
)
def test_a_second_writer_is_no_news_if_each_rollout_has_had_one(mode, strategy, overlaps):
    old, new = ([make(replicas=replicas, writes=True, **strategy), claim(accessModes=[mode])] for replicas in (1, 2))
    assert any(risk.code == "overlap" for risk in read_versions(new, old).risks) is overlaps
