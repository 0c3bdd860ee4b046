"""Each write of a whole cluster needs a reason. A wrong write is one that the cluster sends past the test's log of requests."""

import json
import re
from copy import deepcopy
from functools import cache
from importlib import import_module

import pytest

import kubeproof
from kubeproof.conformance.conform.cluster.checker.checking import join_plans
from kubeproof.conformance.conform.explanations import EXPLAINED, OTHER_WRITES
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    CRON_JOBS,
    DAEMON_SETS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    JOBS,
    NODES,
    PODS,
    REPLICA_SETS,
    RESOURCE_QUOTAS,
    SERVICE_ACCOUNTS,
    STATEFUL_SETS,
    create,
    delete_by_name,
    get,
    merge,
)
from tests.conformance.conform.cluster.checker.recording import Recording, check_lines, save_run, start_cluster
from tests.conformance.conform.cluster.checker.test_whole_cluster import (
    CREATE_SERVICE,
    LABELS,
    add_fault,
    create_workload,
    make_pod,
    omit_fields,
    select,
)

WEB = REPLICA_SETS.path("default", "web")
SLICE = {"metadata": {"name": "mine"}, "addressType": "IPv4", "endpoints": [{"addresses": ["192.0.2.1"]}]}


def start():
    own = create(ENDPOINT_SLICES.path("default"), SLICE)
    return Recording(start_cluster()).step(create_workload(REPLICA_SETS, 1), CREATE_SERVICE, own)


@cache
def record_start():
    return start().lines


def check_after(*requests):
    """Return the decision about a cluster that has sent some requests by itself."""
    recording = start()
    for request in requests:
        assert recording.cluster.send(request).code < 300
    return decide(check_lines(recording.step().lines))


def list_codes(decision):
    return [finding.code for finding in decision.violations if finding.property == EXPLAINED]


def set_condition(type_):
    return merge(f"{WEB}/status", {"status": {"conditions": [{"type": type_, "status": "True"}]}})


def test_each_write_of_the_reference_has_a_reason():
    decision = decide(check_lines(record_start()))
    assert (decision.verdict, decision.properties[EXPLAINED]) == ("holds", "holds")
    assert "creation" not in decision.not_judged.get(OTHER_WRITES, "")


@pytest.mark.parametrize(
    ("wrong", "code"),
    [
        (delete_by_name(ENDPOINT_SLICES.path("default", "mine")), "deletion"),
        (delete_by_name(ENDPOINTS.path("default", "web")), "deletion"),
        (delete_by_name(SERVICE_ACCOUNTS.path("default", "default")), "deletion"),
        (set_condition("ReplicaFailure"), "condition ReplicaFailure"),
    ],
    ids=["slice", "endpoints", "account", "failure"],
)
def test_a_write_without_a_reason_is_found_although_the_cluster_recovers(wrong, code):
    assert list_codes(check_after(wrong)) == [code]


def test_a_failure_that_a_quota_explains_is_right():
    quota = create(RESOURCE_QUOTAS.path("default"), {"metadata": {"name": "team"}, "spec": {"hard": {"pods": "1"}}})
    lines = Recording(start_cluster()).step(quota).step(create_workload(REPLICA_SETS, 2)).lines
    assert select(lines, "replicasets")[-1]["status"]["conditions"][0]["type"] == "ReplicaFailure"
    decision = decide(check_lines(lines))
    assert decision.verdict == "holds"
    assert "ReplicaFailure" not in decision.not_judged.get(OTHER_WRITES, "")


def test_the_writes_of_an_extension_are_named_and_are_no_alarm():
    path = CONFIG_MAPS.path("default")
    decision = check_after(create(path, {"metadata": {"name": "ca"}}), delete_by_name(f"{path}/ca"), set_condition("a.io/Seen"))
    assert decision.verdict == "holds"
    for effect in "creation of configmaps", "deletion of configmaps", "condition a.io/Seen=True of replicasets":
        assert effect in decision.not_judged[OTHER_WRITES]
    assert (
        join_plans([Account(outside=decision.not_judged), Account()]).outside[OTHER_WRITES] == decision.not_judged[OTHER_WRITES]
    )


@pytest.mark.parametrize("lines", [record_start, lambda: Recording(start_cluster()).step().lines], ids=["busy", "idle"])
def test_the_check_of_a_saved_trace_says_that_events_are_not_checked(tmp_path, lines):
    checked = kubeproof.check(save_run(tmp_path / "run.ndjson", first=lines(), second=lines()))
    assert checked.not_judged[OTHER_WRITES].count("Events, Leases") == 1


@pytest.mark.parametrize("field", ["labels", "annotations"])
def test_a_pass_names_the_metadata_that_a_pod_has_beyond_its_template(field):
    lines = deepcopy(record_start())
    for pod in select(lines, "pods"):
        pod["metadata"].setdefault(field, {})["extra"] = "yes"
    decision = decide(check_lines([("admission", {"added": []}), *lines]))
    assert decision.verdict == "holds"
    assert f"field metadata.{field}" in decision.not_judged[OTHER_WRITES]


@pytest.mark.parametrize(("added", "codes"), [(None, []), (["spec.subdomain"], []), ([], ["pods spec.subdomain"])])
def test_only_admission_may_add_to_a_pod(added, codes):
    lines = deepcopy(record_start())
    for pod in select(lines, "pods"):
        pod["spec"]["subdomain"] = "other"
    assert list_codes(decide(check_lines([("admission", {"added": added}), *lines]))) == codes


@pytest.mark.parametrize(
    ("admission", "field"),
    [
        ({"added": ["spec"]}, "workingDir"),
        ({"added": ["spec.containers.workingDir"]}, "workingDir"),
        ({}, "workingDir"),
        ({"added": [], "fields": ["spec.containers.image"]}, "image"),
    ],
    ids=["rejected dry run", "policy", "no dry run", "shifted"],
)
def test_a_pass_names_each_field_that_it_has_left_to_admission(admission, field):
    def list_named():
        decision = decide(check_lines([("admission", admission), *lines]))
        assert decision.verdict == "holds"
        return re.findall(r"field (\S+) of new pods", decision.not_judged.get(OTHER_WRITES, ""))

    lines = deepcopy(record_start())
    assert list_named() == []
    for pod in select(lines, "pods"):
        pod["spec"]["containers"][0][field] = "other"
    assert list_named() == [f"spec.containers.{field}"]


def test_a_sidecar_of_admission_excuses_no_field_of_another_container():
    lines = [("admission", {"added": ["spec.containers"]}), *deepcopy(record_start())]
    for pod in select(lines, "pods"):
        pod["spec"]["containers"].append({"name": "proxy", "image": "proxy:1", "workingDir": "/proxy"})
    assert decide(check_lines(lines)).verdict == "holds"
    for pod in select(lines, "pods"):
        pod["spec"]["containers"][0]["workingDir"] = "/other"
    assert list_codes(decide(check_lines(lines))) == ["pods spec.containers[0].workingDir"]


def test_a_pass_does_not_name_the_labels_that_the_api_server_gives_a_job():
    template = make_pod()
    template["spec"]["restartPolicy"] = "Never"
    spec = {"schedule": "* * * * *", "jobTemplate": {"spec": {"template": template}}}
    recording = Recording(start_cluster(is_complete=True))
    recording.step(create(CRON_JOBS.path("default"), {"metadata": {"name": "web"}, "spec": spec}))
    recording.cluster.run_for(60)
    assert select(recording.step().lines, "jobs")
    decision = decide(check_lines(recording.lines))
    assert decision.verdict == "holds"
    assert "jobs" not in decision.not_judged.get(OTHER_WRITES, "")


def test_an_extension_may_give_a_workload_dependents_of_other_kinds():
    [*_, owner] = select(record_start(), "replicasets")
    reference = {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "name": "web",
        "uid": owner["metadata"]["uid"],
        "controller": True,
    }
    path = CONFIG_MAPS.path("default")
    decision = check_after(
        create(path, {"metadata": {"name": "web", "ownerReferences": [reference]}}), delete_by_name(f"{path}/web")
    )
    assert decision.verdict == "holds"
    assert "creation of configmaps" in decision.not_judged[OTHER_WRITES]


@pytest.mark.parametrize(("phase", "verdict"), [("Failed", "holds"), ("Pending", "violated")])
def test_only_a_terminated_pod_may_exceed_the_threshold_of_the_collector(phase, verdict):
    pod = make_pod(name="alone")
    pod["spec"]["schedulerName"] = "none"
    path = PODS.path("default", "alone")
    recording = Recording(start_cluster())
    recording.step(create(PODS.path("default"), pod), merge(f"{path}/status", {"status": {"phase": phase}}))
    assert recording.cluster.send(delete_by_name(path)).code < 300
    decision = decide(check_lines(recording.step().lines))
    assert decision.verdict == verdict
    assert ("deletion of pods" in decision.not_judged.get(OTHER_WRITES, "")) == (verdict == "holds")


@pytest.mark.parametrize(
    ("victims", "reason", "codes"),
    [(["old"], "Error", []), (["new", "old"], "Error", []), (["new"], "Evicted", []), (["new"], "Error", ["victim"])],
    ids=["oldest", "one pass", "evicted", "newest"],
)
def test_no_threshold_explains_that_an_older_terminated_pod_stays(victims, reason, codes):
    recording = Recording(start_cluster())
    for name, its_reason in ("old", "Error"), ("new", reason):
        pod = make_pod(name=name)
        pod["spec"]["schedulerName"] = "none"
        status = {"status": {"phase": "Failed", "reason": its_reason}}
        recording.step(create(PODS.path("default"), pod), merge(f"{PODS.path('default', name)}/status", status))
    for name in victims:
        assert recording.cluster.send(delete_by_name(PODS.path("default", name))).code < 300
    decision = decide(check_lines(recording.step().lines))
    assert (decision.verdict, list_codes(decision)) == ("violated" if codes else "holds", codes)


def fail_pod(name):
    return merge(f"{PODS.path('default', name)}/status", {"status": {"phase": "Failed"}})


def create_failed_pod(name, **metadata):
    pod = make_pod(name=name)
    pod["metadata"] |= metadata
    pod["spec"]["schedulerName"] = "none"
    return create(PODS.path("default"), pod), fail_pod(name)


@pytest.mark.parametrize(
    ("kept", "victim", "codes"), [(":00Z", ":00Z", []), (":00.5Z", ":00Z", []), (":00Z", ":01Z", ["victim"])]
)
def test_the_collector_may_take_either_of_two_pods_that_were_created_in_the_same_second(kept, victim, codes):
    recording = Recording(start_cluster()).step(*create_failed_pod("kept"), *create_failed_pod("victim"))
    recording.cluster.send(delete_by_name(PODS.path("default", "victim")))
    for pod in select(recording.step().lines, "pods"):
        metadata = pod["metadata"]
        metadata["creationTimestamp"] = metadata["creationTimestamp"][:16] + (kept if metadata["name"] == "kept" else victim)
    assert list_codes(decide(check_lines(recording.lines))) == codes


def test_an_older_terminated_pod_may_stay_for_its_finalizer():
    recording = Recording(start_cluster())
    recording.step(*create_failed_pod("old", finalizers=["a.io/keep"])).step(*create_failed_pod("new"))
    for name in "new", "old":
        assert recording.cluster.send(delete_by_name(PODS.path("default", name))).code < 300
    assert decide(check_lines(recording.step().lines)).verdict == "holds"


@pytest.mark.parametrize("reason", ["owner", "lost node"])
def test_a_newer_terminated_pod_may_be_deleted_for_another_reason(reason):
    recording = Recording(start_cluster()).step(*create_failed_pod("old"))
    if reason == "owner":
        recording.step(create_workload(STATEFUL_SETS, 1)).step(fail_pod("web-0"))
    else:
        pod = make_pod(name="new")
        pod["spec"]["nodeName"] = "gone"
        recording.step(create(PODS.path("default"), pod), fail_pod("new"))
        recording.cluster.run_for(90)
    lines = recording.step().lines
    assert [args["object"]["kind"] for _, args in lines if args.get("type") == "DELETED"] == ["Pod"]
    decision = decide(check_lines(lines))
    assert decision.verdict == "holds"
    assert "deletion" not in decision.not_judged.get(OTHER_WRITES, "")


@pytest.mark.parametrize(("release", "verdict"), [("1.32", "holds"), ("1.33", "violated")])
def test_only_the_slices_of_an_older_release_may_lack_the_port_of_a_sidecar(tmp_path, release, verdict):
    pod = make_pod(name="web")
    sidecar = {"name": "proxy", "image": "proxy:1", "restartPolicy": "Always", "ports": [{"name": "proxy", "containerPort": 81}]}
    pod["spec"]["initContainers"] = [sidecar]
    ports = [{"name": "a", "port": 80}, {"name": "b", "port": 81, "targetPort": "proxy"}]
    service = {"metadata": {"name": "web"}, "spec": {"selector": LABELS, "ports": ports}}
    lines = Recording(start_cluster()).step(create(PODS.path("default"), pod), create(CREATE_SERVICE.path, service)).lines
    assert kubeproof.check(save_run(tmp_path / "new.ndjson", plan=lines), release="1.33").verdict == "holds"
    for each in select(lines, "endpointslices"):
        each["ports"] = [port for port in each.get("ports") or () if port["name"] != "b"]
    assert kubeproof.check(save_run(tmp_path / "old.ndjson", plan=lines), release=release).verdict == verdict


@pytest.mark.parametrize(
    ("recorded", "given", "named"), [("1.32", None, ["1.32"]), (None, "1.28", ["1.31"]), ("1.32", "1.34", []), (None, None, [])]
)
def test_the_check_of_a_saved_trace_names_the_older_release_whose_behaviours_it_allows(tmp_path, recorded, given, named):
    run = save_run(tmp_path / "run.ndjson", plan=record_start())
    if recorded:
        run.write_text(run.read_text().replace("{", f'{{"options": {{"release": "{recorded}"}}, ', 1))
    checked = kubeproof.check(run, release=given)
    assert checked.verdict == "holds"
    assert re.findall(r"may also behave like those of Kubernetes ([\d.]+)", checked.text) == named


def test_the_api_server_may_merge_the_labels_of_a_pod_into_its_selectors():
    template = make_pod()
    term = {"topologyKey": "a", "labelSelector": {"matchLabels": LABELS}, "matchLabelKeys": ["pod-template-hash"]}
    template["spec"]["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    lines = Recording(start_cluster()).step(create_workload(DEPLOYMENTS, 1, template=template)).lines
    assert "matchExpressions" in str(select(lines, "pods"))
    assert decide(check_lines([("admission", {"added": []}), *lines])).verdict == "holds"


def test_the_pod_of_any_index_has_the_content_of_its_template():
    template = make_pod()
    template["spec"]["restartPolicy"] = "Never"
    spec = {"completionMode": "Indexed", "completions": 3, "parallelism": 1, "template": template}
    lines = Recording(start_cluster()).step(create(JOBS.path("default"), {"metadata": {"name": "web"}, "spec": spec})).lines
    for pod in select(lines, "pods"):
        for field in "labels", "annotations":
            pod["metadata"][field]["batch.kubernetes.io/job-completion-index"] = "2"
        pod["metadata"]["generateName"] = "web-2-"
        pod["spec"]["hostname"] = "web-2"
    assert list_codes(decide(check_lines(lines))) == []
    for pod in select(lines, "pods"):
        pod["spec"]["containers"][0]["image"] = "other:1"
    assert list_codes(decide(check_lines(lines))) == ["pods spec.containers[0].image"]


def test_endpoints_need_not_name_their_manager():
    lines = omit_fields(record_start(), "endpoints.kubernetes.io/managed-by")
    assert select(lines, "endpoints") != select(record_start(), "endpoints")
    assert decide(check_lines(lines)).verdict == "holds"


def test_a_revision_may_have_the_encoding_of_an_older_release():
    spec = {"selector": {"matchLabels": LABELS}, "template": make_pod()}
    lines = (
        Recording(start_cluster()).step(create(DAEMON_SETS.path("default"), {"metadata": {"name": "web"}, "spec": spec})).lines
    )
    [revision] = select(lines, "controllerrevisions")
    revision["data"]["spec"]["template"]["metadata"]["creationTimestamp"] = None
    assert decide(check_lines(lines)).verdict == "holds"


def test_the_writes_of_a_failover_are_named():
    assert "creation of pods" in decide(check_lines(add_fault(record_start()))).not_judged[OTHER_WRITES]


def test_the_writes_that_only_a_list_contains_are_named():
    recording = start()
    cut = len(recording.lines)
    recording.cluster.send(delete_by_name(ENDPOINT_SLICES.path("default", "mine")))
    del recording.lines[cut:]
    listed = recording.cluster.send(get(ENDPOINT_SLICES.everywhere)).body["items"]
    recording.note("watch", kind="LIST", stream="a/endpointslices", items=listed)
    assert "deletion of endpointslices" in decide(check_lines(recording.step().lines)).not_judged[OTHER_WRITES]


def test_a_slice_may_lack_a_new_zone_only_until_its_controller_is_woken():
    recording = start()
    node = select(recording.lines, "pods")[-1]["spec"]["nodeName"]
    recording.step(merge(NODES.path("", node), {"metadata": {"labels": {"topology.kubernetes.io/zone": "moved"}}}))
    assert not decide(check_lines(recording.lines)).violations
    lines = recording.step(merge(CREATE_SERVICE.path + "/web", {"metadata": {"annotations": {"a": "b"}}})).lines
    assert not decide(check_lines(lines)).violations
    stale = [line for line in lines if line[1].get("stream") != "a/endpointslices" or "moved" not in str(line)]
    assert len(stale) < len(lines)
    assert decide(check_lines(stale)).violations


def record_preemption(priorities):
    """Fill two nodes with a pod each, and then create a more important one."""
    recording = Recording(start_cluster())
    nodes = select(recording.lines, "nodes")
    classes = "/apis/scheduling.k8s.io/v1/priorityclasses"
    recording.step(*[create(classes, {"metadata": {"name": f"p{value}"}, "value": value}) for value in {*priorities, 9}])

    def create_pod(name, priority, **more):
        pod = make_pod(name=name)
        pod["spec"] |= {"priorityClassName": f"p{priority}", **more}
        pod["spec"]["containers"][0]["resources"] = {"requests": {"cpu": nodes[0]["status"]["allocatable"]["cpu"]}}
        return create(PODS.path("default"), pod)

    for node, priority in zip(nodes, priorities, strict=True):
        recording.step(create_pod(f"on-{node['metadata']['name']}", priority, nodeName=node["metadata"]["name"]))
    return recording.step(create_pod("high", 9)).lines


@pytest.mark.parametrize(("priorities", "codes"), [((1, 1), []), ((1, 2), ["preemption victim"])], ids=["tie", "worse"])
def test_a_scheduler_may_take_another_victim_only_in_a_tie(monkeypatch, priorities, codes):
    plugin = import_module("kubeproof.impl.scheduler.plugins.default_preemption")
    with monkeypatch.context() as patch:
        patch.setattr(plugin, "_best", lambda candidates: [max(candidates, key=lambda each: (plugin.harm(each)[:4], each.node))])
        lines = record_preemption(priorities)
    assert any(args.get("type") == "DELETED" for _, args in lines)
    decision = decide(check_lines(lines))
    assert {*list_codes(decision)} == {*codes}
    assert "deletion" not in decision.not_judged.get(OTHER_WRITES, "")


def test_with_a_file_of_differences_each_wrong_field_of_a_pod_is_found():
    lines = [("admission", {"added": []}), *deepcopy(record_start())]
    with accept_keys(()):
        assert decide(check_lines(lines)).verdict == "holds"
        for pod in select(lines, "pods"):
            pod["spec"] |= {"subdomain": "other", "hostname": "other"}
        assert {*list_codes(decide(check_lines(lines)))} == {"pods spec.subdomain", "pods spec.hostname"}


def test_a_saved_run_ties_a_key_to_its_plan(tmp_path):
    lines = [("admission", {"added": []}), *deepcopy(record_start())]
    right = deepcopy(lines)
    for pod in select(lines, "pods"):
        pod["spec"]["subdomain"] = "other"
    accepted = tmp_path / "accepted.toml"
    run = save_run(tmp_path / "run.ndjson", first=lines, second=right)
    assert kubeproof.check(run, accepted=accepted, update_accepted=True).verdict == "violated"
    assert kubeproof.check(run, accepted=accepted).verdict == "holds"
    assert kubeproof.check(save_run(tmp_path / "run.ndjson", first=lines, second=lines), accepted=accepted).verdict == "violated"
    other = json.loads(json.dumps(lines).replace('"web', '"shop'))
    assert kubeproof.check(save_run(tmp_path / "other.ndjson", first=other), accepted=accepted).verdict == "violated"
    accepted.write_text(re.sub(r' of \S+ before rest \d+ in the plan first"', '"', accepted.read_text()))
    assert kubeproof.check(run, accepted=accepted).verdict == "violated"
    assert kubeproof.check(save_run(run, first=lines), accepted=accepted).verdict == "holds"
    run.write_text(run.read_text().replace('"version": 1,', '"version": 1, "options": {"narrow_keys": true},', 1))
    assert kubeproof.check(run, accepted=accepted).verdict == "violated"
