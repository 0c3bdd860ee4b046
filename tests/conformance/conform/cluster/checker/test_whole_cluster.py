"""A whole cluster, as its only client observes it. The reference is the clean run, and knows who has really written."""

import json
from collections import Counter
from copy import deepcopy
from datetime import datetime, timedelta
from functools import cache
from importlib import import_module

import pytest

import kubeproof
from kubeproof.conformance.conform.cluster.checker.checking import check_trace, list_unmet
from kubeproof.conformance.conform.cluster.checker.replay import check_periods
from kubeproof.conformance.conform.cluster.checker.results import Settings
from kubeproof.conformance.conform.cluster.trace.periods import has_global_versions, infer_rests, list_periods
from kubeproof.conformance.conform.explanations import OTHER_WRITES
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.client.requests import DEPLOYMENTS, PODS, REPLICA_SETS, SERVICES, STATEFUL_SETS, create, delete_by_name, merge
from kubeproof.impl.release import DEFAULT_RELEASE
from tests.conformance.check.test_skipped import ELECTOR, TWO_HOLDERS
from tests.conformance.conform.cluster.checker.recording import (
    Recording,
    check_lines,
    list_objects,
    make_trace,
    save_run,
    start_cluster,
)

LABELS = {"app": "web"}
WEB = DEPLOYMENTS.path("default", "web")
SERVICE = {"metadata": {"name": "web"}, "spec": {"selector": LABELS, "ports": [{"port": 80}]}}
CREATE_SERVICE = create(SERVICES.path("default"), SERVICE)
EXPLAINED = "writes_are_explained"
RECORD_LONGER = "record for 60 s after your last request and the cluster's last write"


def make_pod(image="app:1", **metadata):
    return {"metadata": {"labels": LABELS, **metadata}, "spec": {"containers": [{"name": "main", "image": image}]}}


def create_workload(resource, replicas, **more):
    spec = {"replicas": replicas, "selector": {"matchLabels": LABELS}, "template": make_pod()}
    return create(resource.path("default"), {"metadata": {"name": "web"}, "spec": spec | more})


@cache
def record_rollout():
    recording = Recording(start_cluster()).step(create_workload(DEPLOYMENTS, 2), CREATE_SERVICE)
    return recording.step(merge(WEB, {"spec": {"template": make_pod("app:2")}})).step(delete_by_name(WEB))


@pytest.fixture
def lines():
    return deepcopy(record_rollout().lines)


def list_violated(lines):
    return {finding.property for finding in decide(check_lines(lines)).violations}


def select(lines, kind):
    return list_objects([line for line in lines if line[1].get("stream") == f"a/{kind}"])


def omit(lines, *kinds):
    return [line for line in lines if line[1].get("stream", "").removeprefix("a/") not in kinds]


def omit_fields(lines, *omitted):
    return json.loads(json.dumps(lines), object_hook=lambda value: {key: value[key] for key in value if key not in omitted})


def shift(time, seconds):
    return (datetime.fromisoformat(time) + timedelta(seconds=seconds)).isoformat()


def add_fault(lines):
    return [("fault", {"t": lines[0][1]["t"]}), *lines]


def test_a_pod_without_the_generate_name_of_its_workload_is_found(lines):
    [finding, *_] = decide(check_lines(omit_fields(lines, "generateName"))).violations
    assert (finding.property, finding.code) == (EXPLAINED, "pods metadata.generateName")


def test_the_reference_holds_by_rules_specifications_and_comparison(lines):
    decision = decide(check_lines(lines))
    assert decision.verdict == "holds"
    assert {"surge_is_kept", "rollouts_complete", "replica_set", EXPLAINED, "acknowledged_write_is_kept"} <= {
        *decision.properties
    }


def test_each_write_is_attributed_to_its_sender(lines):
    trace = make_trace(lines)
    replay = check_periods(trace, list_periods(trace, trace.rests), Settings([DEFAULT_RELEASE], (), (), Limits()))
    pairs = {(true, write.actor) for true, write in zip(record_rollout().actors, replay.cluster.recorded, strict=True)}
    assert {pair for pair in pairs if pair[0] != pair[1]} == {
        ("", "the test"),
        ("kubelet", "the cluster"),
        ("route-controller", "the cluster"),
    }


def test_a_deployment_waits_for_the_removal_of_its_replica_set():
    recording = Recording(start_cluster()).step(create_workload(DEPLOYMENTS, 1))
    path = REPLICA_SETS.path("default", select(recording.lines, "replicasets")[-1]["metadata"]["name"])
    recording.step(merge(path, {"metadata": {"finalizers": ["example.com/held"]}}))
    recording.step(delete_by_name(path, propagationPolicy="Foreground"))
    assert select(recording.lines, "replicasets")[-1]["status"]["replicas"] == 0
    assert list_violated(recording.lines) == set()


def test_the_deletion_of_its_revision_makes_no_pod_of_a_stateful_set_old():
    recording = Recording(start_cluster()).step(create_workload(STATEFUL_SETS, 1))
    [revision] = select(recording.lines, "controllerrevisions")
    recording.step(delete_by_name(f"/apis/apps/v1/namespaces/default/controllerrevisions/{revision['metadata']['name']}"))
    assert len(select(recording.lines, "controllerrevisions")) == 2  # It is not created again.
    assert list_violated(recording.lines) == set()


def test_omitted_fields_are_no_alarm(lines):
    omitted = (
        "generation",
        "creationTimestamp",
        "schedulerName",
        "observedGeneration",
        "allocatable",
        "podIPs",
        "updatedReplicas",
    )
    omitted += ("resourceVersion", "controller", "blockOwnerDeletion", "conditions", "uid")
    decision = decide(check_lines(omit_fields(lines, *omitted)))
    assert decision.verdict == "holds"
    assert "status.allocatable" in decision.not_judged["capacity_is_kept"]
    assert "status.updatedReplicas" in decision.not_judged["deployments_report_their_pods"]


def test_a_cluster_with_all_defaults_must_have_its_counts(lines):
    for deployment in select(lines, "deployments"):
        deployment["status"].pop("updatedReplicas", None)
    assert list_violated(lines) == {"deployments_report_their_pods"}


@pytest.mark.parametrize(
    ("kinds", "unchecked"),
    [
        (["replicasets", "namespaces"], "rollouts_complete"),
        (["endpointslices", "deployments"], "slices_describe_their_pods"),
        (["nodes", "endpoints"], "taints_are_tolerated"),
        (["pods"], "replicas_are_reached"),
    ],
    ids=str,
)
def test_a_rule_that_reads_an_unwatched_kind_is_not_checked(lines, kinds, unchecked):
    decision = decide(check_lines(omit(lines, *kinds)))
    assert not decision.violations
    assert decision.not_judged[unchecked] == f"{kinds[0]} are not served, or not watched"


def test_garbage_is_found_among_the_kinds_that_are_watched(lines):
    lines = omit(lines, "serviceaccounts", "configmaps")
    assert decide(check_lines(lines)).properties["garbage_is_collected"] == "holds"
    leaking = [line for line in lines if (line[1].get("stream"), line[1].get("type")) != ("a/replicasets", "DELETED")]
    assert "garbage_is_collected" in list_violated(omit(leaking, "services"))


def test_an_unwatched_namespace_may_be_emptied():
    recording = Recording(start_cluster()).step(create("/api/v1/namespaces", {"metadata": {"name": "a"}}))
    recording.step(create(SERVICES.path("a"), SERVICE)).step(delete_by_name("/api/v1/namespaces/a"))
    recording.cluster.run_for(20)
    assert any(args.get("type") == "DELETED" for _, args in omit(recording.lines, "namespaces"))
    assert not list_violated(omit(recording.lines, "namespaces"))


def test_a_stateful_set_needs_its_pods_but_neither_claims_nor_revisions():
    lines = Recording(start_cluster()).step(create_workload(STATEFUL_SETS, 2)).lines
    lines = omit_fields(omit(lines, "persistentvolumeclaims"), "dnsPolicy")
    lines = [line for line in lines if at(line[1], "object", "kind") != "ControllerRevision"]
    assert not list_violated(lines)
    incomplete = [line for line in lines if at(line[1], "object", "metadata", "name") != "web-1"]
    assert "ordinals_are_complete" in list_violated(incomplete)


@pytest.mark.parametrize("is_wrong", [False, True])
def test_opaque_versions_and_a_slow_watch_neither_cause_nor_hide_a_finding(lines, is_wrong):
    lines = lines[: [action for action, _ in lines].index("rest") + 1]
    for holder in (*[value["metadata"] for value in list_objects(lines)], *[args for _, args in lines]):
        if holder.get("resourceVersion"):
            holder["resourceVersion"] += "x"
    for _, args in lines:
        if args.get("stream") == "a/replicasets":
            args["t"] = shift(args["t"], 0.3)
    for node in select(lines, "nodes") if is_wrong else ():
        node["spec"]["taints"] = [{"key": "gpu", "effect": "NoSchedule"}]
    assert not has_global_versions(make_trace(lines))
    assert list_violated(lines) == ({"taints_are_tolerated"} if is_wrong else set())


@pytest.mark.parametrize(
    ("kind", "edit", "words"),
    [
        ("pods", lambda pod: pod["spec"].update(dnsPolicy="Default"), 'spec.dnsPolicy "ClusterFirst"'),
        ("deployments", lambda value: value["metadata"].pop("annotations", None), 'revision "1"'),
        ("endpointslices", lambda value: [port.update(port=81) for port in value.get("ports") or ()], "with 80/TCP"),
        ("replicasets", lambda value: value["status"].pop("fullyLabeledReplicas", None), "status.fullyLabeledReplicas 2"),
    ],
)
def test_the_reference_finds_what_no_rule_is_about(lines, kind, edit, words):
    for value in select(lines, kind):
        edit(value)
    finding = check_lines(lines).findings[0]
    assert finding.property == EXPLAINED
    assert words in finding.message


@pytest.mark.parametrize("is_wrong", [False, True])
def test_the_unready_pod_goes_first(monkeypatch, is_wrong):
    with monkeypatch.context() as patch:
        if is_wrong:
            patch.setattr(import_module("kubeproof.impl.controllers.replica_set"), "least_missed", lambda pods, *_: pods[:1])
        pods = make_pod(name="a"), make_pod("unready", name="b")
        recording = Recording(start_cluster()).step(*[create(PODS.path("default"), pod) for pod in pods])
        recording.step(create_workload(REPLICA_SETS, 2)).step(
            merge(REPLICA_SETS.path("default", "web"), {"spec": {"replicas": 1}})
        )
    assert [finding.code for finding in check_lines(recording.lines).findings] == ["victim"] * is_wrong


def test_versions_may_start_again_for_each_object():
    recording = Recording(start_cluster()).step(create_workload(REPLICA_SETS, 1))
    lines = recording.step(delete_by_name(REPLICA_SETS.path("default", "web"))).step(create_workload(REPLICA_SETS, 1)).lines
    counts = Counter()
    for metadata in [value["metadata"] for value in list_objects(lines)]:
        counts[metadata["uid"]] += 1
        metadata["resourceVersion"] = str(counts[metadata["uid"]])
    for _, args in lines:
        if args.get("method") == "POST":
            args["resourceVersion"] = "1"
    assert not has_global_versions(make_trace(lines))
    assert not list_violated(lines)


def test_a_deleted_pod_without_a_node_may_not_stay():
    time = "2026-01-01T00:00:00Z"
    listed = {"kind": "LIST", "stream": "a/pods", "t": time, "items": [make_pod(name="a", deletionTimestamp=time)]}
    assert [finding.code for finding in check_lines([("watch", listed), ("rest", {"t": time})]).findings] == ["pods removal"]


def test_a_known_bug_is_excused_although_no_watch_shows_its_rejected_request():
    recording = Recording(start_cluster()).step(create(PODS.path("default"), make_pod(name="web-0")))
    claim = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": 1}}}}
    recording.step(create_workload(STATEFUL_SETS, 2, volumeClaimTemplates=[claim]))
    excuses = {finding.property: finding.excuse and finding.excuse.id for finding in check_lines(recording.lines).findings}
    assert excuses == {"ordinals_are_complete": "adopted_pod_lacks_claim"}


def test_only_a_budget_that_shares_a_pod_may_be_stale():
    spec = {"selector": {"matchLabels": LABELS}, "maxUnavailable": 1}
    path = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
    recording = Recording(start_cluster()).step(*[create(path, {"metadata": {"name": name}, "spec": spec}) for name in "ab"])
    lines = recording.step(create_workload(REPLICA_SETS, 1)).lines
    assert "several disruption budgets" in decide(check_lines(lines)).not_judged["budgets_show_the_allowance"]
    alone = [line for line in lines if at(line[1], "object", "metadata", "name") != "a"]
    assert "budgets_show_the_allowance" in list_violated(alone)


def test_only_the_test_may_take_a_slice_from_its_controller():
    recording = Recording(start_cluster()).step(create_workload(REPLICA_SETS, 1), CREATE_SERVICE)
    name = select(recording.lines, "endpointslices")[-1]["metadata"]["name"]
    path = f"/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/{name}"
    lines = recording.step(merge(path, {"metadata": {"labels": {"endpointslice.kubernetes.io/managed-by": "me"}}})).lines
    assert not list_violated(lines)
    assert "endpoints_are_ready_pods" in list_violated([line for line in lines if line[1].get("path") != path])


def test_a_dead_controller_does_not_recover_unless_it_is_absent():
    cluster = start_cluster()
    cluster.stop("kube-controller-manager")
    lines = Recording(cluster).step(create_workload(REPLICA_SETS, 1)).lines
    assert list_unmet(make_trace(lines[:-1]), cluster.now)[0].property == "replicas_are_reached"
    assert list_violated(add_fault(lines)) == {"replicas_are_reached"}
    decision = decide(check_lines([("absent", {"component": "replicaset-controller"}), *lines]))
    assert not decision.violations
    assert decision.not_judged["replicas_are_reached"] == "the cluster has no replicaset-controller"


@pytest.mark.parametrize(("surplus", "violated"), [(2, set()), (3, {"damage_is_bounded"})])
def test_a_failover_allows_a_bounded_surplus(surplus, violated):
    recording = Recording(start_cluster()).step(create_workload(REPLICA_SETS, 1))
    owners = at(select(recording.lines, "pods")[0], "metadata", "ownerReferences")
    for _ in range(surplus):
        recording.cluster.send(create(PODS.path("default"), make_pod(generateName="web-", ownerReferences=owners)))
    lines = recording.step().lines
    assert "replicas_not_exceeded" in list_violated(lines)
    assert list_violated(add_fault(lines)) == violated


@pytest.mark.parametrize(("step", "code"), [(0, "creation"), (1, "update"), (2, "deletion")])
def test_a_failover_may_lose_no_acknowledged_write(lines, step, code):
    rests = [index for index, (action, _) in enumerate(lines) if action == "rest"]
    before = select(lines[: [0, *rests][step]], "deployments")[-1:]
    restored = {"kind": "LIST", "stream": "a/deployments", "t": lines[rests[step]][1]["t"], "items": before}
    findings = check_lines(add_fault([*lines[: rests[step] + 1], ("watch", restored)])).findings
    assert (findings[0].property, findings[0].code) == ("acknowledged_write_is_kept", code)


def test_check_takes_each_plan_of_a_run_by_itself(lines, tmp_path):
    wrong = [
        *omit(lines, "nodes"),
        ("difference", {"t": lines[0][1]["t"], "property": "steps_accepted", "message": "step 1 is rejected"}),
    ]
    found = kubeproof.check(save_run(tmp_path / "run.ndjson", right=lines, wrong=wrong))
    assert [id_ for id_, verdict in found.properties.items() if verdict == "violated"] == ["steps_accepted"]
    assert f"run.ndjson:{len(lines) + len(wrong) + 1}" in found.text
    assert found.properties["taints_are_tolerated"] == "holds"


def test_check_infers_the_rests_of_a_recording(lines, tmp_path):
    for value in select(lines, "replicasets"):
        value["status"]["replicas"] += 1
    for _, args in lines:
        if args.get("kind") == "LIST":
            args["resourceVersion"] = str(int(select(lines, "deployments")[0]["metadata"]["resourceVersion"]) - 1)
    for name in "watch", "request":
        assert kubeproof.check(tmp_path, whole_cluster=True).verdict == "invalid"
        (tmp_path / f"{name}.ndjson").write_text("".join(json.dumps(args) + "\n" for action, args in lines if action == name))
    assert kubeproof.check(tmp_path, whole_cluster=True).properties["replica_sets_report_their_pods"] == "violated"
    assert "replica_sets_report_their_pods" not in kubeproof.check(tmp_path, whole_cluster=True, cache_lag_s=600).properties


@cache
def record_pod():
    return Recording(start_cluster()).step(CREATE_SERVICE).step(create(PODS.path("default"), make_pod(name="p", labels={}))).lines


def drop_binding(lines):
    created = next(args["t"] for _, args in lines if args.get("stream") == "a/pods" and args["kind"] == "EVENT")
    return [(action, args) for action, args in lines if action != "watch" or args["t"] <= created]


def check_recorded(lines, folder, *endings):
    """Check lines as a recording. Each ending is a further line of the watch of pods, some seconds after the last event."""
    events = [deepcopy(args) for action, args in lines if action == "watch"]
    first_version = min(int(args["object"]["metadata"]["resourceVersion"]) for args in events if "object" in args)
    for args in events:
        if args["kind"] == "LIST":
            args["resourceVersion"] = str(first_version - 1)
    events += [{"t": shift(events[-1]["t"], seconds), "stream": "a/pods", "kind": "CLOSE", **more} for seconds, more in endings]
    for name, values in ("watch", events), ("request", [args for action, args in lines if action == "request"]):
        (folder / f"{name}.ndjson").write_text("".join(json.dumps(args) + "\n" for args in values))
    return kubeproof.check(folder, whole_cluster=True)


@pytest.mark.parametrize(
    ("is_bound", "wait_s", "verdict"),
    [(True, 90, "holds"), (False, 90, "violated"), (False, 20, "unknown"), (False, 2, "unknown")],
)
def test_a_recording_passes_only_if_the_scheduler_has_had_its_time_after_the_last_step(is_bound, wait_s, verdict, tmp_path):
    outcome = check_recorded(record_pod() if is_bound else drop_binding(record_pod()), tmp_path, (wait_s, {}))
    assert outcome.verdict == verdict, outcome.text
    fixes = [line for line in outcome.text.splitlines() if line.startswith("  fix:")]
    assert (fixes == [f"  fix:  {RECORD_LONGER}"]) == (verdict == "unknown")


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        (ELECTOR, "holds"),
        (TWO_HOLDERS, "unknown"),
        (ELECTOR + "F0102 03:05:05.000000 1 server.go:1] leaderelection lost\n", "unknown"),
    ],
    ids=["healthy log", "wrong history", "fatal exit"],
)
def test_another_file_in_the_folder_of_a_recording_must_pass(text, verdict, tmp_path):
    (tmp_path / "kube-scheduler.log").write_text(text)
    (tmp_path / "notes.txt").write_text("nothing\n")
    outcome = check_recorded(record_pod(), tmp_path, (90, {}))
    assert (outcome.verdict, "kube-scheduler.log" in outcome.message) == (verdict, verdict == "unknown"), outcome.text


def test_a_run_that_is_cut_anywhere_in_a_step_does_not_pass(tmp_path):
    lines = record_pod()
    request = max(index for index, (action, _) in enumerate(lines) if action == "request")
    assert kubeproof.check(save_run(tmp_path / "run.ndjson", plan=lines)).verdict == "holds"
    for cut in drop_binding(lines[: request + 1]), lines[:-1]:
        outcome = kubeproof.check(save_run(tmp_path / "run.ndjson", cut=cut, whole=lines))
        assert outcome.verdict == "unknown", outcome.text
        assert "the plan cut has no rest after POST /api/v1/namespaces/default/pods" in outcome.text
        assert f"run.ndjson:{request + 2}" in outcome.text
        assert {"pods_that_fit_are_bound", "acknowledged_write_is_kept"}.isdisjoint(outcome.properties)


@pytest.mark.parametrize(
    ("action", "args", "verdict"),
    [
        ("fault", {}, "unknown"),
        ("request", {}, "unknown"),
        ("request", {"code": 503}, "unknown"),
        ("request", {"code": 501}, "holds"),
        ("request", {"code": 200, "as": "kubelet"}, "holds"),
    ],
    ids=str,
)
def test_a_run_may_end_only_with_what_needs_no_rest(action, args, verdict, tmp_path):
    time = shift(record_pod()[-1][1]["t"], 1)
    last = {"t": time, "t0": time, "t1": time, "method": "PATCH", "path": PODS.path("default", "p") + "/status"} | args
    assert kubeproof.check(save_run(tmp_path / "run.ndjson", plan=[*record_pod(), (action, last)])).verdict == verdict


def test_a_plan_without_watches_is_not_skipped(tmp_path):
    blind = [line for line in record_pod() if line[0] != "watch"]
    outcome = kubeproof.check(save_run(tmp_path / "run.ndjson", whole=record_pod(), blind=blind))
    assert outcome.verdict == "invalid"
    assert "in the plan 'blind'" in outcome.message


def test_a_short_pause_after_a_finished_step_skips_no_rule(tmp_path):
    assert check_recorded(record_pod(), tmp_path, (90, {})).properties["pods_that_fit_are_bound"] == "holds"


def test_work_that_is_unfinished_at_a_short_rest_is_named_and_is_no_violation():
    trace = make_trace(drop_binding(record_pod()))
    trace.rests[:] = [rest._replace(is_short=True) for rest in trace.rests]
    account = check_trace(trace, DEFAULT_RELEASE)
    assert not account.findings
    assert [id_ for id_, reason in account.outside.items() if "pause for 60 s" in reason] == ["pods_that_fit_are_bound"]
    assert "scheduler had not yet made" in account.outside[OTHER_WRITES]


def test_what_keeps_a_cluster_from_resting_is_named(tmp_path):
    template = {"spec": make_pod()["spec"] | {"restartPolicy": "Never"}}
    spec = {"schedule": "* * * * *", "jobTemplate": {"spec": {"template": template}}}
    recording = Recording(start_cluster(is_complete=True))
    recording.step(create("/apis/batch/v1/namespaces/default/cronjobs", {"metadata": {"name": "tick"}, "spec": spec}))
    recording.cluster.run_for(130)
    outcome = check_recorded(recording.lines, tmp_path, (3, {}))
    assert outcome.verdict == "unknown", outcome.text
    assert "has still changed CronJob default/tick, or" in outcome.text
    assert "  fix:  suspend or delete" in outcome.text


@pytest.mark.parametrize(("later", "named"), [("CLOSE", "the watch of pods has failed"), ("WATCH", "a watch has failed")])
def test_a_failed_watch_is_named_as_the_cause_of_an_early_end(later, named, tmp_path):
    outcome = check_recorded(record_pod(), tmp_path, (40, {"error": "status 500"}), (90, {"kind": later}))
    assert outcome.verdict == "unknown", outcome.text
    assert named in outcome.text
    assert "  fix:  remove the cause of the error" in outcome.text


@pytest.mark.parametrize(("lasts_s", "error", "rests"), [(2, None, 1), (2, "status 500", 0), (0.01, None, 0)])
def test_the_silence_of_a_failing_watch_is_no_rest(lasts_s, error, rests):
    def make_line(kind, seconds, **more):
        return "watch", {"kind": kind, "stream": "a/pods", "t": shift("2026-01-01T00:00:00Z", seconds), **more}

    lines = [make_line("LIST", 0)]
    for start in 0, 4, 8:
        lines += [make_line("WATCH", start), make_line("CLOSE", start + lasts_s, error=error)]
    assert len([*infer_rests(make_trace(lines))]) == rests


@pytest.mark.parametrize(
    ("args", "words"),
    [
        ({"t": 1}, "$.t"),
        ({"items": [{}]}, "metadata.name"),
        ({"items": [{"spec": 1}]}, "spec"),
        ({"reduced": True}, "--whole-cluster"),
    ],
)
def test_a_bad_line_is_named(tmp_path, args, words):
    line = {"kind": "LIST", "stream": "a/pods", "t": "2026-01-01T00:00:00Z"} | args
    found = kubeproof.check(save_run(tmp_path / "run.ndjson", plan=[("watch", line)]))
    assert found.verdict == "invalid"
    assert "run.ndjson:2" in found.message
    assert words in found.message
