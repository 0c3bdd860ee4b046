"""A field is wrong whatever else a log lacks. The oracles are planted values, and the writes of the real controllers."""

import json
import lzma
from functools import cache, reduce
from operator import getitem
from pathlib import Path

import pytest

from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Deviation, Status
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Settings
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.write_validation.explainer import Explainer
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.periodic import CRON_JOB
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import (
    CRON_JOBS,
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    NODES,
    POD_DISRUPTION_BUDGETS,
    SERVICES,
    STATEFUL_SETS,
    merge,
)
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.logs.audited import AuditedCluster, build_template
from tests.conformance.systems.kubernetes.logs.mutated_writes import check_log
from tests.conformance.systems.kubernetes.logs.test_cuts import load
from tests.conformance.systems.kubernetes.logs.test_explanations import select
from tests.conformance.systems.kubernetes.write_validation.test_dependence import check, record_running
from tests.conformance.systems.kubernetes.write_validation.test_scheduler import Log
from tests.recorded import EXTERNAL, skip_without

RELEASED = sorted(Path(__file__).with_name("released").iterdir())
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
IMAGE = "spec.containers.0.image"


@pytest.fixture
def prove(monkeypatch):
    """Return the lines that their fields prove wrong, when the search decides no write."""
    gap = Gap(GapKind.LIMIT, "not searched")
    monkeypatch.setattr(
        Explainer,
        "_explain",
        lambda _, call: Deviation(Status.UNDECIDED, call.sender, call.place, 0, f"PUT {call.path}", gap=gap),
    )
    return lambda events: [write.line for write in check(events).details.unexplained_writes or () if not write.doubt]


@cache
def record_text():
    cluster = AuditedCluster()
    cluster.events.clear()
    cluster.create(SERVICES, "first", ports=[{"port": 80}])
    cluster.audit(merge(NODES.path("", "node"), {"metadata": {"labels": {"a": "b"}}}))
    cluster.run_for(20)
    cluster.create(POD_DISRUPTION_BUDGETS, "web", selector={"matchLabels": {"app": "web"}}, minAvailable=1)
    cluster.roll_out("web")
    for resource, name in (STATEFUL_SETS, "db"), (DAEMON_SETS, "agent"):
        template = build_template(name, "app:1")
        template["spec"]["tolerations"] = [{"operator": "Exists"}]
        cluster.create(resource, name, selector={"matchLabels": {"app": name}}, template=template, volumeClaimTemplates=[CLAIM])
    template = build_template("work", "app:1")
    template["spec"]["restartPolicy"] = "Never"
    cluster.start("cron", lambda _, notify: ControllerManager([CRON_JOB], cluster.audit, notify, release=Release.V1_36))
    cluster.create(CRON_JOBS, "tick", schedule="* * * * *", jobTemplate={"spec": {"template": template}})
    cluster.run_for(61)
    cluster.create(JOBS, "work", completionMode="Indexed", completions=2, parallelism=2, template=template)
    cluster.change(DEPLOYMENTS, "web", replicas=3)
    cluster.run_for(20)
    cluster.create(SERVICES, "last", ports=[{"port": 80}])
    return json.dumps([event for event in cluster.events if event["responseStatus"]["code"] < 300])


@pytest.mark.parametrize(
    ("write", "field", "value"),
    [
        *[(f"{sender} create pods", IMAGE, "wrong") for sender in ("replicaset", "statefulset", "daemon-set", "job")],
        ("replicaset create pods", "metadata.ownerReferences", []),
        ("statefulset create persistentvolumeclaims", "spec.resources.requests.storage", "1Mi"),
        ("statefulset create controllerrevisions", f"data.spec.template.{IMAGE}", "wrong"),
        ("cronjob create jobs", f"spec.template.{IMAGE}", "wrong"),
        ("daemon-set create controllerrevisions", f"data.spec.template.{IMAGE}", "wrong"),
        ("deployment create replicasets", f"spec.template.{IMAGE}", "wrong"),
        ("deployment update replicasets", f"spec.template.{IMAGE}", "wrong"),
        ("deployment update replicasets", "spec.replicas", 5),
        ("deployment update deployments status", "status.replicas", 4),
        ("deployment update deployments status", "status.conditions.1.status", "False"),
        ("replicaset update replicasets status", "status.fullyLabeledReplicas", 2),
        ("replicaset update replicasets status", "status.availableReplicas", 2),
        ("statefulset update statefulsets status", "status.observedGeneration", 2),
        ("daemon-set update daemonsets status", "status.numberUnavailable", 1),
        ("job update jobs status", "status.ready", 3),
        ("disruption update poddisruptionbudgets status", "status.disruptionsAllowed", 3),
        ("endpoint update endpoints", "subsets.0.addresses.0.ip", "10.9.9.9"),
        ("endpoint update endpoints", "subsets.0.addresses.0.targetRef.name", "other"),
        ("endpoint update endpoints", "subsets.0.ports.0.port", 99),
        ("endpoint update endpoints", "subsets", []),
        ("endpoint update endpoints", "metadata.labels.team", "other"),
        ("endpointslice update endpointslices", "endpoints.0.conditions.ready", False),
        ("endpointslice update endpointslices", "endpoints.0.conditions", {"ready": False, "serving": False}),
        ("endpointslice update endpointslices", "endpoints.0.zone", "south"),
        ("endpointslice update endpointslices", "endpoints.0.nodeName", "other"),
    ],
)
def test_a_wrong_field_is_proven_and_no_other(prove, write, field, value):
    events = json.loads(record_text())
    sender, *request = write.split()
    *_, event = (event for event in select(events, *request) if event["userAgent"].endswith(f"/{sender}-controller"))
    *path, name = [int(part) if part.isdecimal() else part for part in field.split(".")]
    reduce(getitem, path, event["requestObject"])[name] = value
    assert prove(events) == [events.index(event) + 1]


def test_a_resource_of_the_same_name_in_another_group_has_no_checks(prove):
    events = json.loads(record_text())
    event = select(events, "update", "replicasets", "status")[-1]
    event["requestObject"]["status"]["fullyLabeledReplicas"] = 9
    assert prove(events) == [events.index(event) + 1]
    event["requestURI"] = event["requestURI"].replace("/apis/apps/", "/apis/example.com/")
    event["objectRef"]["apiGroup"] = "example.com"
    assert events.index(event) + 1 not in prove(events)


@pytest.mark.parametrize("sender", ["generic-garbage-collector", "job-controller"])
def test_the_pod_of_a_replica_set_is_not_for_others_to_delete(prove, sender):
    events = json.loads(record_text())
    event = select(events, "delete", "pods")[0]
    event["userAgent"] = event["userAgent"].replace("replicaset-controller", sender)
    assert prove(events) == [events.index(event) + 1]


@pytest.mark.parametrize("omitted", ["pods/", "pods/status", "replicasets/", "replicasets/status", "services/", "deployments/"])
def test_a_policy_that_omits_a_resource_makes_no_field_wrong(prove, omitted):
    events = json.loads(record_text())
    assert prove([event for event in events if "{resource}/{subresource}".format(**event["objectRef"]) != omitted]) == []


@pytest.mark.parametrize("omitted", ["/eviction", "/deployments"])
@skip_without("trials/lived-in-logs")
def test_a_snapshot_does_not_stand_in_for_omitted_writes(omitted):
    folder = EXTERNAL / "trials" / "lived-in-logs" / "wrong-writes"
    events = map(json.loads, lzma.decompress((folder / "guestbook-unedited.log.xz").read_bytes()).splitlines())
    kept = [event for event in events if omitted not in event["requestURI"]]
    result = check_log(kept, is_eks=False, snapshot=folder / "guestbook.json.xz")
    assert all(write.doubt for write in result.details.unexplained_writes)


@skip_without("trials/lived-in-logs")
def test_a_snapshot_does_not_hide_that_a_workload_still_has_its_first_template():
    folder = EXTERNAL / "trials" / "lived-in-logs" / "wrong-writes"
    events = [*map(json.loads, lzma.decompress((folder / "guestbook-unedited.log.xz").read_bytes()).splitlines())]
    creation = next(event for event in events if at(event, "requestObject", "metadata", "generateName") == "frontend-589f85d767-")
    creation["requestObject"]["spec"]["containers"][0]["image"] = "wrong"
    position = events.index(creation)
    for snapshot in None, folder / "guestbook.json.xz":
        result = check_log(events[position - 19 : position + 90], is_eks=False, snapshot=snapshot)
        assert [write.line for write in result.details.unexplained_writes if not write.doubt] == [20]


def test_a_template_that_the_first_write_has_replaced_is_known_only_from_the_status(prove):
    events = record_running()
    select(events, "create", "replicasets")[0]["requestObject"]["spec"]["template"]["spec"]["containers"][0]["image"] = "older"
    assert len(prove(events)) == 1
    assert prove([event for event in events if event not in select(events, "update", "deployments", "status")]) == []


@pytest.mark.parametrize(
    "path",
    [
        pytest.param(path, id=path.name, marks=pytest.mark.slow if index % 8 else pytest.mark.long)
        for index, path in enumerate(RELEASED)
    ],
)
def test_no_field_of_a_real_controller_is_wrong(prove, path):
    events = load(path)
    assert prove(events) == prove(events[len(events) // 3 :]) == []


@pytest.mark.parametrize(("wanted", "is_proven"), [("other", True), ("unseen", False)])
def test_the_name_of_a_node_needs_neither_the_node_nor_a_fresh_cache(wanted, is_proven):
    log = Log()
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [wanted]}]}]
    log.add_pod(
        "agent", 1, affinity={"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}
    )
    log.bind("agent", "unseen")
    [deviation] = explain_writes(log.calls, Settings(disturbances=[log.now])).deviations
    assert (deviation.gap is None) == is_proven


def test_a_kind_without_bodies_takes_one_entry():
    events = record_running()
    bare = select(events, "update", "endpointslices")
    for event in bare:
        del event["requestObject"], event["responseObject"]
    [write] = [write for write in check(events).details.unexplained_writes if write.controller == "endpointslice-controller"]
    assert f"({len(bare)} in all)" in write.doubt
