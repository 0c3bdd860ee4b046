"""A setting that no input shows explains some writes, and no others. The oracle is a cluster that has the setting."""

import json
from functools import partial

import pytest

import kubeproof
from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.facts.content import Difference
from kubeproof.conformance.systems.kubernetes.logs.history import tallies
from kubeproof.conformance.systems.kubernetes.write_validation.wording import format_value
from kubeproof.impl.client.requests import DEPLOYMENTS, ENDPOINTS, SERVICES, STATEFUL_SETS, merge
from kubeproof.impl.client.requests import create as post
from kubeproof.impl.controllers import DEFAULT, controllers
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.logs import audited
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template, write_log
from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs
from tests.conformance.systems.kubernetes.logs.test_explanations import select
from tests.conformance.systems.kubernetes.logs.test_gaps import create, decide, start
from tests.conformance.systems.kubernetes.logs.test_history import AUDIT, move_on, result_of, violated
from tests.conformance.systems.kubernetes.logs.test_snapshots import as_transcript, take_snapshot
from tests.conformance.systems.kubernetes.write_validation.test_dependence import check

EFFECT = "write_takes_effect"
SCHEDULER = "system:kube-scheduler"


def deploy(cluster, name, replicas, resource=DEPLOYMENTS, **spec):
    cluster.create(SERVICES, name, selector={"app": name}, ports=[{"port": 80}])
    template = build_template(name, "app:1")
    cluster.create(resource, name, replicas=replicas, selector={"matchLabels": {"app": name}}, template=template, **spec)


def test_a_slice_is_full_only_at_the_largest_size_in_the_log(monkeypatch):
    usual = AuditedCluster()
    usual.run_for(100)
    deploy(usual, "wide", 3)
    monkeypatch.setattr(audited, "controllers", partial(controllers, DEFAULT._replace(max_endpoints_per_slice=2)))
    cluster = AuditedCluster()
    deploy(cluster, "web", 3)
    assert len(select(cluster.events, "create", "endpointslices")) == 2
    assert check(cluster.events).details.unexplained_writes == []
    rejected = select(usual.events, "update", "endpointslices")[-1] | {"responseStatus": {"code": 404}, "responseObject": None}
    [violation] = check([*cluster.events, rejected]).details.violations
    assert "creates endpointslices" in violation.message


def mirror(cluster, name, count):
    cluster.create(SERVICES, name, ports=[{"port": 80}])
    subset = {"addresses": [{"ip": f"10.0.0.{number + 1}"} for number in range(count)], "ports": [{"port": 80}]}
    cluster.audit(post(ENDPOINTS.path(NAMESPACE), {"metadata": {"name": name}, "subsets": [subset]}))
    cluster.run_for(20)


@pytest.mark.parametrize(("other", "verdict"), [(2, Verdict.HOLDS), (3, Verdict.VIOLATED)])
def test_a_copy_is_truncated_only_at_the_largest_size_in_the_log(other, verdict):
    cluster = AuditedCluster()
    mirror(cluster, "other", other)
    mirror(cluster, "db", 3)
    events = json.loads(json.dumps(cluster.events))
    for side in "requestObject", "responseObject":
        del select(events, "create", "endpointslices")[-1][side]["endpoints"][2]
    assert check(events).verdict is verdict


def test_a_small_new_copy_is_no_limit_for_an_older_one(tmp_path):
    cluster = AuditedCluster()
    mirror(cluster, "db", 3)
    cluster.events.clear()
    mirror(cluster, "small", 1)
    (tmp_path / "snapshot.txt").write_text(as_transcript(take_snapshot(cluster)))
    cluster.audit(merge(ENDPOINTS.path(NAMESPACE, "db"), {"metadata": {"labels": {"tier": "back"}}}))
    cluster.run_for(1)
    write_log(tmp_path / "audit.log", cluster.events)
    assert check_file(str(tmp_path), None, Limits()).details.unexplained_writes == []


def relabel(cluster, actual, claimed):
    return json.loads(json.dumps(cluster.events).replace(actual.git_version, claimed.git_version))


@pytest.mark.parametrize(("actual", "claimed"), [(Release.V1_35, Release.V1_34), (Release.V1_34, Release.V1_35)])
def test_statuses_tell_whether_terminating_pods_are_counted(actual, claimed):
    cluster = AuditedCluster(actual)
    cluster.roll_out("web")
    assert check(relabel(cluster, actual, claimed)).details.unexplained_writes == []


def test_a_stored_max_unavailable_counts():
    cluster = AuditedCluster(Release.V1_37)
    deploy(cluster, "db", 2, STATEFUL_SETS, updateStrategy={"rollingUpdate": {"maxUnavailable": 2}})
    cluster.change(STATEFUL_SETS, "db", template=build_template("db", "app:2"))
    assert check(relabel(cluster, Release.V1_37, Release.V1_34)).verdict is Verdict.HOLDS


@pytest.mark.parametrize(("gates", "expected"), [([], "not checked"), ([{"name": "wait"}], "violated")])
def test_a_profile_explains_any_number_of_bindings_but_no_gate(gates, expected, monkeypatch):
    monkeypatch.setattr(tallies, "MAX_SUSPECTED", 2)
    logs = start(1, "")
    for number in range(3):
        create(logs, f"p{number}", schedulerName="packer", schedulingGates=gates if number == 2 else [])
        logs.bind(SCHEDULER, f"team/p{number}", "a")
    create(logs, "last")
    assert decide(logs.audit, "only_own_pods_are_bound") == expected


def send_image(logs, name, sent, stored):
    logs.write("admin", "deployments", name, spec={"containers": [{"name": "c", "image": stored}]})
    logs.audit[-1]["requestObject"]["spec"]["containers"][0]["image"] = sent


@pytest.mark.parametrize("first", [0, 1, 2])
def test_an_unknown_policy_may_rewrite_each_write(first):
    logs = Logs()
    for tag in "112":
        send_image(logs, "n/a", f"web:{tag}", f"mirror/web:{tag}")
    del logs.audit[:first]
    result = result_of(move_on(logs), AUDIT)
    assert not result.violations
    assert "spec.containers[0].image" in result.not_judged[EFFECT]


@pytest.mark.parametrize(("name", "sent", "expected"), [("n/b", "web", EFFECT), ("n/b", "db", None), ("m/b", "web", None)])
def test_a_policy_treats_equal_creations_alike(name, sent, expected):
    logs = Logs()
    send_image(logs, "n/a", "web", "mirror/web")
    send_image(logs, name, sent, sent)
    assert violated(logs, AUDIT) == expected


def save_policies(logs, folder, items):
    version = "admissionregistration.k8s.io/v1"
    metadata = {"resourceVersion": str(logs.revision)}
    listed = {"kind": "MutatingAdmissionPolicyList", "apiVersion": version, "metadata": metadata, "items": items}
    (folder / "snapshot.txt").write_text(f"GET /apis/{version}/mutatingadmissionpolicies\n{json.dumps(listed)}\n")


@pytest.mark.parametrize("count", [0, 1])
def test_a_snapshot_tells_whether_there_is_a_policy(count, tmp_path):
    logs = Logs()
    send_image(logs, "n/a", "web", "mirror/web")
    logs.audit[-1]["user"] = {"username": "system:kube-controller-manager"}
    policy = {"metadata": {"name": "p", "uid": "p", "resourceVersion": "1", "creationTimestamp": "2020-01-01T00:00:00Z"}}
    save_policies(move_on(logs), tmp_path, [policy] * count)
    assert kubeproof.check(logs.save(tmp_path, AUDIT)).properties.get(EFFECT) == (None if count else "violated")


@pytest.mark.parametrize(("code", "expected"), [(404, EFFECT), (403, None)])
def test_a_server_that_does_not_serve_policies_has_none(code, expected):
    logs = Logs()
    send_image(logs, "n/a", "web", "mirror/web")
    bare = {name: field for name, field in logs.audit[-1].items() if not name.endswith("Object")}
    for version in "v1", "v1beta1":
        target = {"resource": "mutatingadmissionpolicies", "apiGroup": "admissionregistration.k8s.io", "apiVersion": version}
        logs.audit.append(bare | {"auditID": version, "verb": "list", "objectRef": target, "responseStatus": {"code": code}})
    assert violated(move_on(logs), AUDIT) == expected


def test_long_values_are_printed_where_they_differ():
    one, other = (f"{'x' * 200}-{word}-{'y' * 200}" for word in ("one", "other"))
    _, first, second = Difference(("spec", "image"), one, other).texts
    assert "-one-" in first
    assert "-other-" in second
    assert "-one-" in format_value(one, other)


@pytest.mark.parametrize(("without_body", "is_advised"), [("configmaps", False), ("pods", True)])
def test_our_audit_policy_is_advised_only_if_it_would_log_more(without_body, is_advised, tmp_path):
    logs = Logs()
    for _ in range(2):
        logs.lease("one", "kube-system/kube-scheduler", "one")
    logs.write("admin", without_body, "n/a")
    del logs.audit[-1]["requestObject"], logs.audit[-1]["responseObject"]
    assert ("--audit-policy" in kubeproof.check(logs.save(tmp_path, AUDIT)).text) == is_advised
