"""Incomplete logs: what is missing matters only to the writes that depend on it, and a suspect write is never a pass."""

import json
from functools import partial

import pytest

import kubeproof
from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.objects.fields import REQUIRED, ZONE
from tests.conformance.check.screens import format_result
from tests.conformance.systems.kubernetes.logs.cluster_logs import LEASE, STEP_S, Logs, pod_spec, time
from tests.conformance.systems.kubernetes.logs.variants import add_neighbours, check_events, export_like_gke, lower, pad
from tests.timing import count_lines

SETS = "system:serviceaccount:kube-system:replicaset-controller"
KUBELET = "system:node:a"
SURPLUS = "replicas_not_exceeded"
NEEDED = "only_surplus_is_deleted"


def start(replicas, pods):
    logs = Logs()
    logs.write("admin", "namespaces", "/team")
    scale(logs, replicas)
    for pod in pods:
        create(logs, pod)
    return logs


def scale(logs, replicas, name="web"):
    logs.write("admin", "replicasets", f"team/{name}", spec={"replicas": replicas}, status={"observedGeneration": 9})


def create(logs, pod, name="web", **spec):
    owner = {"kind": "ReplicaSet", "name": name, "uid": logs.objects["replicasets", f"team/{name}"]["metadata"]["uid"]}
    metadata = {"ownerReferences": [owner | {"controller": True, "blockOwnerDeletion": True}], "labels": {"app": name}}
    logs.write(SETS, "pods", f"team/{pod}", metadata=metadata, spec=pod_spec("1m", **spec))


def report(logs, count):
    spec = logs.objects["replicasets", "team/web"]["spec"]
    logs.write(SETS, "replicasets", "team/web", spec=spec, status={"observedGeneration": 9, "replicas": count})
    logs.audit[-1]["objectRef"]["subresource"] = "status"


def replace_after(phase):
    logs = start(1, "a")
    logs.write(KUBELET, "pods", "team/a", verb="patch", status={"phase": phase})
    create(logs, "b")
    return logs


def print_result(logs, folder):
    return format_result(check_file(str(logs.save(folder, ("audit.log",))), None, Limits()), is_verbose=True)


def decide(events, rule):
    return check_events(events).properties.get(rule, "not checked")


@pytest.mark.parametrize(("phase", "expected"), [("Failed", "holds"), ("Running", "violated")])
def test_a_patch_without_a_response_is_applied(phase, expected):
    assert decide(lower(replace_after(phase).audit), SURPLUS) == expected


@pytest.mark.parametrize(("replicas", "expected"), [(0, "holds"), (1, "holds"), (3, "violated")])
def test_a_read_of_metadata_does_not_hide_a_scale(replicas, expected):
    logs = start(2, "ab")
    scale(logs, replicas)
    metadata = logs.objects["replicasets", "team/web"]["metadata"]
    logs.audit[-1]["objectRef"]["subresource"] = "scale"
    logs.audit[-1]["responseObject"] = {"kind": "Scale", "metadata": metadata, "spec": {"replicas": replicas}}
    logs.now -= STEP_S - 1
    logs.read("admin", "replicasets", "team/web")
    logs.audit[-1]["responseObject"] = {"kind": "PartialObjectMetadata", "metadata": metadata}
    logs.delete(SETS, "pods", "team/b")
    assert decide(pad(logs.audit), NEEDED) == expected


def test_neighbours_hide_nothing():
    assert decide(add_neighbours(start(1, "ab").audit), SURPLUS) == "violated"


@pytest.mark.parametrize(("code", "expected"), [(504, "violated"), (403, "unknown")])
def test_objects_from_timed_out_creations_suggest_no_missing_log(code, expected):
    logs = start(1, "ab")
    logs.write("admin", "namespaces", "/other")
    for name in "xyz":
        logs.write("admin", "pods", f"other/{name}", spec={})
        logs.audit[-1]["responseStatus"]["code"] = code
        logs.audit[-1]["objectRef"]["name"] = ""
        logs.write("admin", "pods", f"other/{name}", spec={})
    assert decide(logs.audit, SURPLUS) == expected


def test_an_unconfirmed_write_is_unknown_and_named(tmp_path):
    logs = replace_after("Running")
    logs.audit = lower(logs.audit, omitted=("requestObject", "responseObject"))
    found = kubeproof.check(logs.save(tmp_path, ("audit.log",)))
    assert (found.verdict, found.properties[SURPLUS]) == ("unknown", "unknown")
    assert "possible violation: replicaset-controller creates Pod team/b" in print_result(logs, tmp_path)
    assert f"[{SURPLUS}, writes_are_explained]\n  --> {tmp_path}/audit.log:5" in print_result(logs, tmp_path)
    assert "may lack a recent version of pod team/a" in print_result(logs, tmp_path)


def test_a_binding_does_not_make_an_unknown_pod_known():
    logs = start(1, "a")
    logs.write(KUBELET, "pods", "team/a", verb="patch", status={"phase": "Failed"})
    logs.bind("admin", "team/a", "a")
    create(logs, "b")
    assert decide(lower(logs.audit, omitted=("requestObject", "responseObject")), SURPLUS) == "unknown"


@pytest.mark.parametrize(("query", "expected"), [("", "holds"), ("?labelSelector=a", "unknown")])
def test_a_collection_is_deleted_without_a_response(query, expected):
    logs = start(1, "a")
    logs.delete("admin", "pods", "team/a")
    logs.audit[-1] |= {
        "verb": "deletecollection",
        "requestURI": f"/api/v1/namespaces/team/pods{query}",
        "objectRef": {"resource": "pods", "namespace": "team"},
        "requestObject": {"propagationPolicy": "Background"},
    }
    create(logs, "b")
    assert decide(lower(logs.audit), SURPLUS) == expected


@pytest.mark.parametrize(("pods", "expected"), [("a", "not checked"), ("ab", "violated")])
def test_older_pods_excuse_no_surplus(pods, expected):
    logs = start(1, "")
    scale(logs, 1)
    for pod in pods:
        create(logs, pod)
    assert decide(pad(logs.audit[2:]), SURPLUS) == expected


@pytest.mark.parametrize(("first_line", "expected"), [(2, "violated"), (3, "not checked")])
def test_a_status_tells_whether_all_pods_are_known(first_line, expected):
    logs = start(2, "ab")
    report(logs, 0)
    report(logs, 2)
    logs.delete(SETS, "pods", "team/b")
    assert decide(pad(logs.audit[first_line:]), NEEDED) == expected


@pytest.mark.parametrize(("duration_s", "expected"), [(1, "unknown"), (2 * STEP_S - 1, "holds")])
def test_a_slow_batch_stretches_its_sync(duration_s, expected):
    logs = start(2, "a")
    logs.audit[-1]["stageTimestamp"] = time(logs.now + duration_s)
    scale(logs, 1)
    create(logs, "b")
    assert decide(sorted(logs.audit, key=lambda event: event["stageTimestamp"]), SURPLUS) == expected


@pytest.mark.parametrize(("duration_s", "expected"), [(1, "unknown"), (STEP_S + 1, "holds")])
def test_a_deletion_in_flight_may_not_have_happened(duration_s, expected):
    logs = start(1, "a")
    scale(logs, 2)
    create(logs, "b")
    scale(logs, 1)
    logs.delete("admin", "pods", "team/a", with_status=True)
    logs.audit[-1]["stageTimestamp"] = time(logs.now + duration_s)
    logs.delete(SETS, "pods", "team/b")
    assert decide(logs.audit, NEEDED) == expected


def test_endpoints_go_with_their_service():
    logs = start(0, "")
    logs.delete("admin", "replicasets", "team/web")
    logs.write("admin", "services", "team/web", spec={})
    logs.write("admin", "endpoints", "team/web")
    logs.delete("admin", "services", "team/web")
    logs.write(
        "admin",
        "namespaces",
        "/team",
        metadata={"deletionTimestamp": time(0), "finalizers": ["x"]},
        spec={"finalizers": ["kubernetes"]},
    )
    logs.write("system:serviceaccount:kube-system:namespace-controller", "namespaces", "/team", spec={})
    assert decide(logs.audit, "namespaces_end_empty") == "holds"


def test_a_patch_during_a_forced_deletion_is_not_blamed_for_it(tmp_path):
    logs = start(1, "")
    create(logs, "a", nodeName="a", terminationGracePeriodSeconds=30)
    marks = {"deletionTimestamp": time(logs.now), "deletionGracePeriodSeconds": 0}
    logs.write(KUBELET, "pods", "team/a", verb="patch", metadata=marks, spec=logs.objects["pods", "team/a"]["spec"])
    logs.now -= STEP_S
    logs.delete("admin", "pods", "team/a", with_status=True)
    logs.audit[-1] |= {"requestObject": {}, "stageTimestamp": time(logs.now + 2)}
    logs.bookmarks()
    assert "pods_end_first" not in kubeproof.check(logs.save(tmp_path)).properties


@pytest.mark.parametrize(("lease", "expected"), [(LEASE, "violated"), ("kube-system/packer", "not checked")])
def test_a_scheduler_with_its_own_lease_has_its_own_profiles(lease, expected):
    logs = start(1, "")
    create(logs, "a", schedulerName="packer")
    create(logs, "b", schedulerName="packer")
    logs.bind("system:serviceaccount:team:packer", "team/b", "a")
    logs.lease("system:kube-scheduler", lease, "one")
    logs.bind("system:kube-scheduler", "team/a", "a")
    logs.lease("system:kube-scheduler", lease, "one")
    assert decide(logs.audit, "only_own_pods_are_bound") == expected


@pytest.mark.parametrize(
    ("provider", "export"),
    [
        ("EKS", lambda events: [{"logStreamName": "kube-apiserver-audit-0a", "message": json.dumps(each)} for each in events]),
        ("EKS", lambda events: [events[0] | {"user": {"username": "eks:certificate-controller"}}, *events[1:]]),
        ("AKS", lambda events: [{"category": "kube-audit", "properties": {"log": json.dumps(each)}} for each in events]),
        ("GKE", export_like_gke),
    ],
)
def test_advice_fits_a_managed_cluster(provider, export, tmp_path):
    logs = start(2, "a")
    logs.revision -= 1
    create(logs, "b")
    own = print_result(logs, tmp_path)
    logs.audit = export(logs.audit)
    managed = print_result(logs, tmp_path)
    for advice in "give kube-apiserver the audit policy", "etcdutl":
        assert advice in own
        assert advice not in managed
    assert f"the audit policy of {provider} is fixed" in managed
    assert f"{provider} runs this control plane" in managed


def log_workloads(count):
    """Workloads of one namespace are spread over two zones, lose a pod by an eviction, and are scaled."""
    ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    logs = Logs()
    logs.write("admin", "namespaces", "/kube-system")
    logs.write("admin", "namespaces", "/team")
    for node in "ab":
        logs.write("admin", "nodes", f"/{node}", metadata={"labels": {ZONE: node}})
    for name in map(str, range(count)):
        term = {"labelSelector": {"matchLabels": {"app": name}}, "topologyKey": ZONE}
        spread = [term | {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}]
        scale(logs, 2, name)
        for node in "ab":
            create(logs, name + node, name, affinity={"podAntiAffinity": {REQUIRED: [term]}}, topologySpreadConstraints=spread)
            logs.bind("system:kube-scheduler", f"team/{name}{node}", node)
            logs.write(KUBELET, "pods", f"team/{name}{node}", verb="patch", status=ready)
        logs.write("admin", "poddisruptionbudgets", f"team/{name}", spec={"minAvailable": 1, "selector": term["labelSelector"]})
        logs.bind("admin", f"team/{name}a", "a")
        logs.audit[-1]["objectRef"]["subresource"] = "eviction"
        logs.audit[-1]["requestObject"] = {"kind": "Eviction"}
        logs.write("admin", "horizontalpodautoscalers", f"team/{name}", spec={"maxReplicas": 3, "scaleTargetRef": {"name": name}})
        logs.write(
            "system:serviceaccount:kube-system:horizontal-pod-autoscaler", "replicasets", f"team/{name}", spec={"replicas": 3}
        )
    return lower(logs.audit)


def test_work_is_linear_in_the_number_of_workloads():
    for rule in "anti_affinity_is_kept", "skew_is_kept", "budgets_are_kept", "autoscalers_keep_their_range":
        assert decide(log_workloads(2), rule) == "holds"
    few, more, many = (count_lines(partial(check_events, log_workloads(count))) for count in (5, 30, 55))
    assert many - more < 1.03 * (more - few)


def test_an_ordinary_log_settles_no_unconfirmed_write(tmp_path):
    logs = replace_after("Running")
    logs.audit = lower(logs.audit, omitted=("requestObject", "responseObject"))
    folder = logs.save(tmp_path, ("audit.log",))
    line = "I0101 00:00:00.000000       1 leaderelection.go:271] successfully acquired lease kube-system/kube-scheduler\n"
    (folder / "kube-scheduler.log").write_text(line)
    found = check_file(str(folder), None, Limits())
    assert (found.verdict, found.details.properties[SURPLUS], found.details.skipped_files) == ("unknown", "unknown", [])
