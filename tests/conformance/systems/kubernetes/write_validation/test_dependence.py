"""What a gap excuses. The oracle is the whole log: its cuts are right, and a planted value is wrong."""

import gzip
import json
from functools import cache
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.write_validation import worlds
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.unknown_versions import STATUS, vary_fields
from kubeproof.impl.client.requests import (
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    REPLICA_SETS,
    SERVICES,
    STATEFUL_SETS,
)
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.job_indexes import parse_indexes
from tests.conformance.systems.kubernetes.logs.audited import AuditedCluster, build_template
from tests.conformance.systems.kubernetes.logs.mutated_writes import check_log
from tests.conformance.systems.kubernetes.logs.test_explanations import ID, list_statuses, record, select
from tests.recorded import TESTDATA


def check(events):
    return check_log(events, is_eks=False, snapshot=None)


@cache
def record_running_text(resource, is_scaled):
    cluster = AuditedCluster()
    template = build_template("web", "app:1")
    template["spec"]["tolerations"] = [{"operator": "Exists"}]
    size = {} if resource == DAEMON_SETS else {"replicas": 2}
    cluster.create(SERVICES, "web", selector={"app": "web"}, ports=[{"port": 80}])
    cluster.create(resource, "web", selector={"matchLabels": {"app": "web"}}, template=template, **size)
    cluster.run_for(20)
    start = len(cluster.events)
    cluster.create(SERVICES, "other", ports=[{"port": 80}])
    cluster.run_for(20)
    template["spec"]["containers"][0]["image"] = "app:2"
    cluster.change(resource, "web", **{"replicas": 4} if is_scaled else {"template": template})
    return json.dumps(cluster.events[start:])


def record_running(resource=DEPLOYMENTS, *, is_scaled=False):
    """Return a rollout or a scaling, without the creation of the node, the Service and the workload."""
    return json.loads(record_running_text(resource, is_scaled))


def list_unexcused(events, event):
    writes = [write for write in check(events).details.unexplained_writes if write.line == events.index(event) + 1]
    return [difference.field for write in writes if write.status == "unexplained" for difference in write.differences]


@pytest.mark.parametrize(
    ("resource", "is_scaled"),
    [(DEPLOYMENTS, False), (DEPLOYMENTS, True), (STATEFUL_SETS, False), (STATEFUL_SETS, True), (DAEMON_SETS, False)],
)
def test_no_gap_excuses_a_wrong_image(resource, is_scaled):
    events = record_running(resource, is_scaled=is_scaled)
    assert check(events).verdict is Verdict.HOLDS
    event = select(events, "create", "pods")[0]
    event["requestObject"]["spec"]["containers"][0]["image"] = "other:9"
    assert list_unexcused(events, event) == ["spec.containers[0].image"]
    assert check(events).verdict is Verdict.VIOLATED


def test_unseen_pods_excuse_a_count_but_not_the_generation():
    events = record_running(is_scaled=True)
    event = select(events, "update", "replicasets", "status")[-1]
    event["requestObject"]["status"] |= {"readyReplicas": 3, "availableReplicas": 3, "observedGeneration": 7}
    assert list_unexcused(events, event) == ["status.observedGeneration"]


def test_a_workload_without_a_known_pod_excuses_only_its_counts():
    cluster = AuditedCluster()
    cluster.create(REPLICA_SETS, "web", selector={"matchLabels": {"app": "web"}}, template=build_template("web", "app:1"))
    cluster.events.clear()
    for image in ("app:2", "app:3"):
        cluster.run_for(20)
        cluster.change(REPLICA_SETS, "web", template=build_template("web", image))
    event = select(cluster.events, "update", "replicasets", "status")[-1]
    assert list_unexcused(cluster.events, event) == []
    event["requestObject"]["status"]["observedGeneration"] = 7
    assert list_unexcused(cluster.events, event) == ["status.observedGeneration"]


def test_a_slice_that_is_first_seen_when_it_is_reused_had_other_ports():
    cluster = AuditedCluster()
    cluster.roll_out("web")
    earlier = select(cluster.events, "create", "endpointslices") + select(cluster.events, "update", "endpointslices")
    cluster.run_for(20)
    cluster.change(SERVICES, "web", ports=[{"port": 81}])
    result = check([event for event in cluster.events if event not in earlier])
    assert result.details.writes["endpointslice-controller"].explained == 1


def test_an_unseen_pod_of_a_budget_has_no_owner_that_is_created_later():
    cluster = AuditedCluster()
    cluster.create(POD_DISRUPTION_BUDGETS, "web", selector={"matchLabels": {"app": "web"}}, maxUnavailable=1)
    cluster.roll_out("web")
    cluster.events.clear()
    for replicas in (3, 4, 5):
        cluster.run_for(20)
        cluster.change(DEPLOYMENTS, "web", replicas=replicas)
    cluster.run_for(3)
    start = len(cluster.events)
    cluster.change(DEPLOYMENTS, "web", template=build_template("web", "app:3"))
    end = cluster.events.index(select(cluster.events[start:], "create", "pods")[0])
    assert check(cluster.events[: end + 1]).details.writes["disruption-controller"].unexplained == 0


def test_neighbouring_statuses_rule_out_unseen_objects():
    events = record_running()
    event = select(events, "update", "deployments", "status")[-1]
    event["requestObject"]["status"]["readyReplicas"] = 9
    assert list_unexcused(events, event) == ["status.readyReplicas"]


def test_an_unseen_service_and_node_excuse_labels_and_zones_but_not_the_state_of_a_pod():
    events = record_running(is_scaled=True)
    event = select(events, "update", "endpointslices")[-1]
    event["requestObject"]["metadata"]["labels"]["team"] = "shop"
    for endpoint in event["requestObject"]["endpoints"]:
        endpoint["zone"] = "south"
    assert list_unexcused(events, event) == []
    endpoint["conditions"]["terminating"] = True
    assert list_unexcused(events, event) == [f"endpoints[{endpoint['targetRef']['name']}].conditions.terminating"]


def test_a_failure_on_an_assumed_value_excuses_nothing(monkeypatch):
    monkeypatch.setattr(worlds, "make_twins", lambda *_, **__: {}["planted"])
    result = check(record_running(is_scaled=True))
    assert result.verdict is Verdict.UNKNOWN
    assert "KeyError" in result.message


def test_without_a_decided_write_the_property_is_not_checked():
    events = select(record_running(), "update", "endpointslices")
    result = check(events)
    assert ID in result.details.not_judged
    assert f"0 of {len(events)} writes of controllers checked" in present(result).list_counts()


def test_a_log_may_end_between_the_writes_of_a_batch():
    cluster = AuditedCluster()
    template = build_template("work", "app:1")
    template["spec"]["restartPolicy"] = "Never"
    cluster.create(JOBS, "work", completionMode="Indexed", completions=3, parallelism=3, template=template)
    _, second, third = select(cluster.events, "create", "pods")
    assert list_statuses(check([*cluster.events[: cluster.events.index(second)], third])) == {"undecided"}


def test_a_busy_log_may_end_before_the_cause_of_its_last_write():
    events = [event for event in record() if event["responseStatus"]["code"] < 300]
    cause = select(events, "patch", "pods", "status")[-1]
    reaction = select(events, "update", "endpoints")[-1]
    events = [*events[: events.index(cause)], reaction]
    assert check(events).verdict is Verdict.VIOLATED
    reaction["requestReceivedTimestamp"] = events[-2]["requestReceivedTimestamp"]
    assert check(events).verdict is Verdict.UNKNOWN


@pytest.mark.parametrize("release", [pytest.param("1.34", marks=pytest.mark.slow), "1.36"])
@pytest.mark.parametrize("seed", [0, *[pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 30)]])
def test_no_cut_of_a_log_that_holds_is_violated(release, seed):
    path = Path(__file__).with_name("released") / f"{release}.log.gz"
    events = [*map(json.loads, gzip.decompress(path.read_bytes()).splitlines())]
    start, end = sorted(Random(f"{release} {seed}").sample(range(1, len(events)), 2))
    for cut in (slice(start, None), slice(end), slice(start, end)):
        result = check(events[cut])
        assert result.verdict in (Verdict.HOLDS, Verdict.UNKNOWN), (cut, result.message)


@pytest.mark.parametrize(
    ("name", "verdict"),
    [
        ("running/daemon-unedited", Verdict.HOLDS),
        ("running/daemon-wrong-image", Verdict.VIOLATED),
        ("neighbours/eks-wrong-image", Verdict.VIOLATED),
        ("legal/daemon-log-starts-late", Verdict.HOLDS),
        ("legal/foreground-deletion", Verdict.HOLDS),
    ],
)
def test_real_logs_with_gaps(name, verdict):
    result = check_file(str(TESTDATA / "trials" / "wild-logs" / f"{name}.log.gz"), None, Limits())
    assert result.verdict is verdict, result.message


@pytest.mark.parametrize("indexes", ["", "1,3-4"])
@pytest.mark.parametrize(("is_raised", "count"), [(True, 9), (False, 0)])
def test_the_unknown_indexes_of_a_job_are_all_or_none(indexes, is_raised, count):
    job = vary_fields({"status": {"failedIndexes": indexes}}, [STATUS], is_raised=is_raised)
    assert len(parse_indexes(job["status"]["failedIndexes"], 9)) == count


def test_an_unseen_pod_is_terminating_from_its_eviction_to_its_forced_deletion():
    key = Key("shop", "web")
    metadata = {"namespace": "shop", "name": "web", "uid": "a", "resourceVersion": "9", "creationTimestamp": timestamp(1)}
    metadata |= {"deletionTimestamp": timestamp(200), "deletionGracePeriodSeconds": 0}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"nodeName": "a"}, "status": {"phase": "Running"}}
    eviction = Call(1, "", "POST", PODS, key, "eviction", {}, 201, None, 100, 101)
    removal = Call(2, "", "DELETE", PODS, key, "", {"gracePeriodSeconds": 0}, 200, pod, 200, 201)
    store = Store([eviction, removal], Settings())
    assert ["deletionTimestamp" in store.find_value(PODS, key, time)["metadata"] for time in (50, 150)] == [False, True]


def test_an_unseen_pod_is_marked_before_one_request_removes_it():
    key = Key("shop", "web")
    metadata = {"namespace": "shop", "name": "web", "uid": "a", "resourceVersion": "9", "creationTimestamp": timestamp(1)}
    metadata |= {"deletionTimestamp": timestamp(200), "deletionGracePeriodSeconds": 0}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {}, "status": {"phase": "Pending"}}
    store = Store([Call(1, "", "DELETE", PODS, key, "", {}, 200, pod, 200, 201)], Settings())
    values = [version.value for version in store.list_recent(PODS, key, 199, 201)]
    assert [value and "deletionTimestamp" in value["metadata"] for value in values] == [None, True, False]
    assert all(version.low <= version.high for version in store.list_versions(PODS, key))
