"""`check LOG --spec NAME` for the specifications of logs/specifications/mappings/.

The edits in traces/specifications/ show that each guard rejects. These tests are about what must not be rejected, and about the
logs of others.
"""

import gzip
import json

import msgspec
import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.conformance.check.coverage.edits import Change, apply_changes
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import ANY_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cloud import OWN_CONTROLLER
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.coordinated_election import NO_RESPONSE
from kubeproof.conformance.systems.kubernetes.logs.specifications.registry import NOT_SHOWN, OF_VERSIONS, OF_WRITES
from kubeproof.conformance.systems.kubernetes.refinement.stateful_set import StatefulSet
from kubeproof.conformance.systems.kubernetes.rules.jobs import TRACKING
from kubeproof.models import catalogue
from tests.recorded import TESTDATA, find_recording, skip_without

OF_ETCD = {"raft", "membership", "reads", "lease_reads", "mvcc", "watch", "lease", "backup"}
FINALIZER = "service.kubernetes.io/load-balancer-cleanup"


def read(recording):
    return gzip.decompress((FOLDER / "audit" / f"{recording}.log.gz").read_bytes()).decode()


@pytest.fixture
def check(tmp_path):
    def check_edited(specification, recording, *changes, cache_lag_s=None):
        path = tmp_path / "audit.log"
        path.write_text(apply_changes(read(recording), msgspec.convert(changes, list[Change])))
        return check_against(specification, [str(path)], None, Limits(), cache_lag_s=cache_lag_s)

    return check_edited


def count(result, specification):
    return result.get_details(CheckDetails).specifications[specification]


def send_as(account, **fields):
    return {"user.username": f"system:serviceaccount:kube-system:{account}", "userAgent": "cloud-controller-manager", **fields}


def test_each_specification_of_kubernetes_has_an_oracle_or_a_reason():
    decided = {oracle.name for oracle in (*OF_WRITES, *OF_VERSIONS)}
    assert {*catalogue.NAMES} - OF_ETCD - {"election"} - decided == {*NOT_SHOWN}


def test_a_specification_that_no_log_shows_says_why(check):
    result = check("control_plane", "objects")
    assert result.verdict is Verdict.INVALID
    assert "no log can show control_plane: it has fencing tokens" in result.message


def test_the_choices_are_named(check):
    assert "assumed, since no log shows it: the grace period may be as short as 25 s" in check("nodes", "lost-node").message


@pytest.mark.parametrize(
    ("specification", "recording"), [("surge", "rollout"), ("replica_set", "replicas"), ("cloud", "ranges"), ("all", "ranges")]
)
def test_the_age_of_caches_is_named_as_a_choice(check, specification, recording):
    assert ANY_LAG in check(specification, recording).message


@pytest.mark.parametrize(("is_punctual", "verdict"), [(False, Verdict.HOLDS), (True, Verdict.VIOLATED)])
def test_a_short_grace_period_explains_only_a_node_whose_renewal_is_overdue(check, tmp_path, is_punctual, verdict):
    """The controller has a grace period of 12 s. The last renewals of the lost node are lines 19 and 21."""
    changes = [{"lines": [22, 23], "replace": {"node-2": "node-1"}}] if is_punctual else []
    assert check("nodes", "short-grace", *changes, {"line": 27, "end": True}).verdict is verdict
    result = check_file(str(tmp_path / "audit.log"), None, Limits())
    assert result.verdict is verdict
    assert ("right only with a short --node-monitor-grace-period" in result.message) is not is_punctual


@pytest.mark.parametrize(("specification", "guard"), [("cloud", "has_finalizer"), ("load_balancers", "is_wanted")])
@pytest.mark.parametrize("is_own", [True, False])
def test_a_provider_may_have_a_service_controller_with_its_own_finalizer(check, specification, guard, is_own):
    """A finalizer that another client has added is no sign of one."""
    renamed = {"replace": {FINALIZER: "example.com/resources"}}
    of_class = {"lines": [9, 13], "set": {"responseObject.spec.loadBalancerClass": "example.com/other"}}
    added = [] if is_own else [{"line": 10, "set": {"userAgent": "kubectl"}}]
    result = check(specification, "clouded", renamed, of_class, *added)
    counts = count(result, specification)
    assert (counts.outside, counts.rejected) == ((1, 0) if is_own else (0, 1))
    assert (OWN_CONTROLLER if is_own else guard) in result.message


def test_a_creation_may_bring_a_version_that_a_webhook_clears(check):
    annotations = {"mutation.webhook.admission.k8s.io/round_0_index_0": '{"configuration":"a","webhook":"a.b.c","mutated":true}'}
    changed = {"line": 4, "set": {"requestObject.metadata.resourceVersion": "251", "annotations": annotations}, "end": True}
    assert check("end_to_end", "objects", changed).verdict is Verdict.HOLDS


def test_a_candidate_may_respond_to_its_ping_in_a_log_that_is_missing(check):
    """Without line 49, the better candidate seems to be silent when the API server prefers it."""
    late = {"lines": [50, 53], "replace": {"T16:40:57": "T16:41:03"}, "end": True}
    result = check("coordinated_election", "candidates", {"line": 49, "drop": True}, late)
    assert (result.verdict, count(result, "coordinated_election").undecided) == (Verdict.HOLDS, 1)
    assert NO_RESPONSE in result.message


def test_a_former_leader_that_releases_the_lease_of_another_is_outside_the_claim(check):
    release = {"replace": {"T16:41:08": "T16:41:12", '"269"': '"277"', '"257"': '"276"'}, "end": True}
    result = check("coordinated_election", "candidates", {"line": 73, "copy_after": 82, **release})
    assert (result.verdict, count(result, "coordinated_election").outside) == (Verdict.UNKNOWN, 1)
    assert "release_checks_holder" in result.message


def test_steps_without_a_visible_guard_earn_no_verdict(check):
    result = check("taint_eviction", "lost-node", {"line": 33, "end": True})
    assert result.verdict is Verdict.UNKNOWN
    assert "the logs lack a pod that is evicted for a taint" in result.message


def test_a_former_leader_may_evict_only_the_namesake_of_a_pod_that_was_due(check):
    result = check("taint_eviction", "two-leaders-evictions")
    assert (result.verdict, count(result, "taint_eviction").outside) == (Verdict.HOLDS, 0)
    assert "had not observed a write of another leader" in str(result)
    renamed = [{"line": line, "replace": {"web": "other"}} for line in (18, 20, 21, 23)]
    assert check("taint_eviction", "two-leaders-evictions", *renamed).verdict is Verdict.VIOLATED


def test_a_leader_that_evicts_a_pod_and_then_its_healthy_namesake_is_reported(check):
    result = check("taint_eviction", "two-leaders-evictions", {"lines": [20, 22], "set": {"sourceIPs": ["127.0.0.3"]}})
    assert count(result, "taint_eviction").outside == 1


def test_a_node_may_fall_silent_for_half_the_default_grace_period(check):
    first = {"line": 22, "copy_after": 25, "replace": {"T12:22:35": "T12:23:02", '"643"': '"670"'}}
    last = {"line": 22, "copy_after": 26, "replace": {"T12:22:35": "T12:23:12", '"643"': '"685"'}}
    result = check("nodes", "lost-node", first, last, {"line": 29, "end": True})
    assert (result.verdict, count(result, "nodes").accepted) == (Verdict.HOLDS, 1)


@pytest.mark.parametrize(("time", "outside", "rejected"), [("2026-12-30T12:22:25", 0, 1), ("2036-12-30T12:22:25", 1, 0)])
def test_renewals_after_a_clock_was_set_back_are_outside_the_claim(check, time, outside, rejected):
    earlier = {"line": 20, "set": {"responseObject.spec.renewTime": f"{time}.000000Z"}}
    renewed = {"lines": [27, 28], "replace": {"node-2": "node-1"}}
    result = check("nodes", "lost-node", earlier, renewed, {"line": 29, "end": True})
    assert (count(result, "nodes").outside, count(result, "nodes").rejected) == (outside, rejected)
    assert ("later_renewals" in result.message) == bool(outside)


@pytest.mark.parametrize(("finalizers", "verdict"), [([TRACKING], Verdict.HOLDS), ([], Verdict.VIOLATED)])
def test_a_job_may_stop_a_pod_if_a_counted_success_gets_its_finalizer_back(check, finalizers, verdict):
    fields = {"responseObject.metadata.resourceVersion": "510", "responseObject.metadata.finalizers": finalizers}
    restored = {"line": 8, "copy_after": 12, "set": fields, "replace": {"T12:13:48": "T12:13:58"}}
    stopped = {"line": 17, "replace": {"Failed": "Pending"}, "end": True}
    assert check("job", "tasks", restored, {"lines": [13, 16], "drop": True}, stopped).verdict is verdict


def test_a_rejection_names_the_grace_period_that_it_assumes(check):
    result = check("nodes", "lost-node", {"lines": [27, 28], "replace": {"node-2": "node-1"}}, {"line": 29, "end": True})
    assert result.verdict is Verdict.VIOLATED
    assert result.details.evidence[-1].what == "this is wrong unless --node-monitor-grace-period is less than 25 s"


def test_a_forced_deletion_is_outside_the_claim(check):
    result = check(
        "kubelets", "slices", {"line": 23, "drop": True}, {"line": 25, "set": {"user.username": "admin", "userAgent": ""}}
    )
    assert (result.verdict, count(result, "kubelets").outside) == (Verdict.HOLDS, 1)
    assert "no_forced_deletion" in result.message


def test_all_says_where_a_specification_has_not_decided_each_write(check):
    result = check("all", "slices", {"line": 23, "drop": True}, {"line": 25, "set": {"user.username": "admin", "userAgent": ""}})
    accepted = count(result, "kubelets").accepted
    assert f", kubelets (in {accepted} of {accepted + 1} writes), " in result.message


@pytest.mark.parametrize(("version", "verdict"), [("321", Verdict.HOLDS), ("318", Verdict.VIOLATED)])
def test_a_binding_may_name_only_the_stored_version(check, version, verdict):
    named = {"line": 24, "set": {"requestObject.metadata.resourceVersion": version}}
    assert check("end_to_end", "objects", named).verdict is verdict


def test_a_load_balancer_may_be_finished_after_a_user_has_removed_the_finalizer(check):
    bare = {"unset": ["responseObject.metadata.finalizers"]}
    removed = {"line": 10, "copy_after": 10, "replace": {'"290"': '"291"'}, "set": {"userAgent": "kubectl"}, **bare}
    result = check("cloud", "clouded", removed, {"line": 11, **bare}, {"lines": [12, 14], "drop": True})
    assert (result.verdict, result.get_details(CheckDetails).actions["request_balancer"]) == (Verdict.HOLDS, 1)


@pytest.mark.parametrize(("began", "verdict"), [("29.910", Verdict.HOLDS), ("31.000", Verdict.VIOLATED)])
def test_no_write_starts_after_a_removal_whose_response_has_no_version(check, began, verdict):
    times = {"requestReceivedTimestamp": f"2026-12-30T12:19:{began}000Z", "stageTimestamp": "2026-12-30T12:19:31.200000Z"}
    patched = {"line": 8, "copy_after": 14, "replace": {'"268"': '"290"'}, "set": times}
    assert check("api", "objects", patched, {"lines": [15, 16], "drop": True}).verdict is verdict


def test_a_deletion_may_overlook_a_new_finalizer(check):
    finalized = {"line": 8, "set": {"responseObject.metadata.finalizers": ["example.com/keep"]}}
    changes = {"lines": [9, 13], "drop": True}, finalized
    assert check("api", "objects", *changes).get_details(CheckDetails).actions["remove_overtaken"] == 1
    assert check("end_to_end", "objects", *changes).get_details(CheckDetails).actions["send_overtaken_removal"] == 1


@pytest.mark.parametrize(("policy", "verdict"), [("Background", Verdict.HOLDS), ("Orphan", Verdict.VIOLATED)])
def test_only_a_deletion_in_the_background_drops_the_finalizer_orphan(check, policy, verdict):
    finalized = {"line": 15, "set": {"responseObject.metadata.finalizers": ["orphan"]}}
    deleted = {"line": 16, "set": {"requestObject": {"propagationPolicy": policy}}}
    assert check("end_to_end", "objects", finalized, deleted).verdict is verdict


def test_a_finalizer_may_be_removed_while_a_deletion_is_in_flight(check):
    finalized = {"line": 15, "set": {"responseObject.metadata.finalizers": ["example.com/keep"]}}
    fields = {"verb": "patch", "responseStatus.code": 200, "responseObject.metadata.resourceVersion": "296"}
    times = {"requestReceivedTimestamp": "2026-12-30T12:19:35.100000Z", "stageTimestamp": "2026-12-30T12:19:35.110000Z"}
    released = {"line": 15, "copy_after": 15, "set": fields | times}
    slow = {"line": 16, "set": {"requestReceivedTimestamp": "2026-12-30T12:19:34.000000Z"}}
    assert check("api", "objects", released, finalized, slow).verdict is Verdict.HOLDS


def test_an_endpoint_may_come_from_an_old_cache(check):
    """Pod a is published again long after it has lost its label."""
    endpoints = json.loads(read("slices").splitlines()[17])["responseObject"]["endpoints"]
    again = {"line": 24, "set": {"responseObject.endpoints": endpoints}}
    later = {"line": 27, "copy_after": 27, "set": {"responseStatus.code": 404, "responseObject": {}}}
    assert check("endpoints", "slices", again).verdict is Verdict.HOLDS
    assert check("endpoints", "slices", again, later, cache_lag_s=0.5).verdict is Verdict.VIOLATED


def test_a_former_leader_may_not_publish_a_pod_that_was_never_selected(check):
    foreign = {"where": {"objectRef.name": "b"}, "set": {"responseObject.metadata.labels.app": "db"}}
    assert check("endpoints", "two-leaders-slices", foreign).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("address", "verdict"), [("127.0.0.3", Verdict.HOLDS), ("127.0.0.2", Verdict.VIOLATED)])
def test_only_another_leader_may_delete_the_last_slice_of_a_ready_pod(check, address, verdict):
    changes = {"line": 15, "drop": True}, {"line": 18, "set": {"sourceIPs": [address]}}
    assert check("endpoints", "two-leaders-slices", *changes).verdict is verdict


def test_a_leader_that_has_never_written_an_endpoint_does_not_excuse_its_removal(check):
    empty = {"line": 15, "set": {"responseObject.endpoints": []}}
    by_its_creator = {"line": 18, "set": {"sourceIPs": ["127.0.0.2"]}}
    assert check("endpoints", "two-leaders-slices", empty, by_its_creator).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("is_deleted", "verdict"), [(True, Verdict.HOLDS), (False, Verdict.VIOLATED)])
def test_a_pod_without_a_grace_period_is_terminating_for_a_moment(check, is_deleted, verdict):
    """The response to the deletion of pod b is its removal. The controller has observed the version before that."""
    at_once = {"set": {"responseObject.metadata.deletionGracePeriodSeconds": 0}} if is_deleted else {"drop": True}
    assert check("endpoints", "slices", {"line": 21, **at_once}, {"lines": [23, 25], "drop": True}).verdict is verdict


@pytest.mark.parametrize(("start", "verdict"), [(0, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_a_stateful_set_may_have_any_number_of_replicas(check, start, verdict):
    fields = {"responseObject.spec.replicas": 2**31 - 1, "responseObject.spec.ordinals": {"start": start}}
    huge = {"where": {"responseObject.kind": "StatefulSet"}, "set": fields}
    assert check("stateful_set", "ordinals", huge, {"line": 14, "end": True}).verdict is verdict


def create_second_ordinal(after, **spec):
    """Edit `ordinals`, in which db-0 is created in line 6, is ready in 10, is evicted in 16, and is removed in 20."""
    fields = {f"responseObject.spec.{field}": value for field, value in {"replicas": 2, **spec}.items()}
    renamed = {"db-0": "db-1", '"1361"': '"1410"', "d421606a": "e532717b", "T12:19:5": "T12:29:5"}
    return (
        {"where": {"responseObject.kind": "StatefulSet"}, "set": fields},
        {"line": 6, "copy_after": after, "replace": renamed, "end": True},
    )


@pytest.mark.parametrize(
    ("changes", "verdict"),
    [
        pytest.param(create_second_ordinal(6), Verdict.VIOLATED, id="starting"),
        pytest.param(create_second_ordinal(6, podManagementPolicy="Parallel"), Verdict.HOLDS, id="parallel"),
        pytest.param(create_second_ordinal(10), Verdict.HOLDS, id="ready"),
        pytest.param(create_second_ordinal(20), Verdict.HOLDS, id="removed since"),
        pytest.param(create_second_ordinal(33), Verdict.HOLDS, id="deleted by the controller since"),
        pytest.param([*create_second_ordinal(6), {"line": 6, "drop": True}], Verdict.VIOLATED, id="never created"),
    ],
)
def test_an_ordinal_waits_until_some_cache_has_a_ready_predecessor(check, changes, verdict):
    result = check("stateful_set", "ordinals", *changes)
    assert result.verdict is verdict, result.message
    assert ("has_ready_predecessor" in repr(result)) is (verdict is Verdict.VIOLATED)


def test_the_first_ordinal_waits_for_none(check):
    started_later, _ = create_second_ordinal(6, ordinals={"start": 1})
    renamed = {"line": 6, "replace": {"db-0": "db-1"}, "end": True}
    assert check("stateful_set", "ordinals", started_later, renamed).verdict is Verdict.HOLDS


POD_STATUSES = {"where": {"objectRef.resource": "pods", "objectRef.subresource": "status"}}
WITHOUT_RESPONSES = POD_STATUSES | {"set": {"level": "Request", "responseObject": None}}


@pytest.mark.parametrize(
    ("after", "lacking"), [(13, WITHOUT_RESPONSES), (20, WITHOUT_RESPONSES), (20, POD_STATUSES | {"drop": True})]
)
def test_a_creation_is_not_checked_if_the_log_lacks_the_readiness_of_its_predecessor(check, after, lacking):
    result = check("stateful_set", "ordinals", *create_second_ordinal(after), lacking)
    assert result.verdict is Verdict.HOLDS
    assert "1 write follows the specification stateful_set; 1 write could not be checked: the logs lack pods" in result.message


def test_a_log_that_starts_after_the_readiness_of_a_predecessor_proves_nothing(check):
    result = check("stateful_set", "ordinals", *create_second_ordinal(20), {"lines": [1, 10], "drop": True})
    assert (result.verdict, "no property was checked" in result.message) == (Verdict.UNKNOWN, True)


def test_an_unrecorded_predecessor_hides_no_wrong_name(check):
    scaled, creation = create_second_ordinal(20)
    misnamed = creation | {"set": {"objectRef.name": "db-7", "responseObject.metadata.name": "db-7"}}
    result = check("stateful_set", "ordinals", scaled, misnamed, WITHOUT_RESPONSES)
    assert result.verdict is not Verdict.HOLDS
    assert "the guard create.named_after_ordinal does not hold" in result.message


@pytest.mark.parametrize(("method", "symbol"), [("compute_rigid", "precedes"), ("compute_state", "wanted")])
def test_a_symbol_that_a_mapping_lacks_is_an_internal_error(check, monkeypatch, method, symbol):
    compute = getattr(StatefulSet, method)
    monkeypatch.setattr(
        StatefulSet, method, lambda *all_: {key: rows for key, rows in compute(*all_).items() if key.name != symbol}
    )
    with pytest.raises(RuntimeError, match=f"the mapping to stateful_set gives no value to {symbol}"):
        check("stateful_set", "ordinals")


def test_a_pod_that_names_its_node_may_be_unknown_to_the_scheduler(check):
    small = {"where": {"responseObject.kind": "Node"}, "set": {"responseObject.status.allocatable.pods": "1"}}
    placed = {"line": 11, "set": {"responseObject.spec.nodeName": "node-1"}}, {"line": 12, "drop": True}
    assert check("scheduling", "slices", small, *placed).verdict is Verdict.HOLDS


@pytest.mark.parametrize(("service_type", "verdict"), [("LoadBalancer", Verdict.HOLDS), ("ClusterIP", Verdict.VIOLATED)])
def test_only_a_service_that_wants_a_load_balancer_gets_one(check, service_type, verdict):
    patched = {"verb": "patch", "objectRef.subresource": "status", "responseStatus.code": 200}
    stored = {"responseObject.metadata.resourceVersion": "276", "responseObject.metadata.finalizers": [FINALIZER]}
    protected = {"line": 14, "copy_after": 14, "set": send_as("service-controller", **patched, **stored)}
    typed = {"where": {"responseObject.kind": "Service"}, "set": {"responseObject.spec.type": service_type}}
    assert check("load_balancers", "ranges", protected, typed).verdict is verdict


@pytest.mark.parametrize(("line", "verdict"), [(13, Verdict.HOLDS), (11, Verdict.VIOLATED)])
def test_only_a_node_with_a_range_gets_its_network(check, line, verdict):
    conditions = {"responseObject.status.conditions": [{"type": "NetworkUnavailable", "status": "False"}]}
    assert check("routes", "ranges", {"line": line, "set": send_as("route-controller", **conditions)}).verdict is verdict


@pytest.mark.parametrize(("status", "verdict"), [("False", Verdict.HOLDS), ("True", Verdict.VIOLATED)])
def test_the_cloud_loses_only_the_instance_of_a_node_that_is_not_ready(check, status, verdict):
    ready = {"responseObject.status.conditions": [{"type": "Ready", "status": status}]}
    reported = {"where": {"responseObject.kind": "Node"}, "set": ready}
    later = {"line": 17, "replace": {"T12:32:07": "T12:32:17"}}
    assert check("cloud", "ranges", reported, {"line": 16, "set": send_as("node-controller")}, later).verdict is verdict


@pytest.mark.parametrize(("cidr", "overlaps"), [("010.001.0.0/16", 0), ("010.244.0.0/16", 1)])
def test_a_range_may_have_leading_zeros(check, cidr, overlaps):
    by_hand = {"lines": [3, 7], "where": {"responseObject.kind": "Node"}, "set": {"responseObject.spec.podCIDRs": [cidr]}}
    later = {"line": 17, "replace": {"T12:32:07": "T12:32:17"}}
    assert count(check("cloud", "ranges", by_hand, later), "cloud").outside == overlaps


# ---- the logs of others


def check_recorded(path, specification):
    return check_against(specification, [str(find_recording(path))], None, Limits())


@pytest.mark.parametrize(
    ("path", "specification", "reason"),
    [
        ("kubernetes/edited_cas_stale_accepted", "api", "update.resource_version"),
        ("kubernetes/edited_watch_event_missing", "api", "watch_event.in_order"),
        ("kubernetes/edited_bind_moved", "end_to_end", "send_update.keeps_node"),
        ("kubernetes/edited_bind_nowhere", "scheduling", "assume.sees_node"),
        ("kubernetes/edited_quota_exceeded", "admission", "reserve.is_free"),
        ("kubernetes/edited_evict_fresh_node", "nodes", "evict.grace_period"),
        pytest.param(
            "trials/lived-in-logs/wrong-writes/eviction-from-healthy-node.log.xz",
            "taint_eviction",
            "evict.is_scheduled",
            marks=skip_without("trials/lived-in-logs"),
        ),
        ("trials/audit/no-rule/pending-pod-ready-endpoint.log.gz", "endpoints", "the other readiness"),
    ],
)
def test_an_edited_log_is_rejected(path, specification, reason):
    result = check_recorded(path, specification)
    assert result.verdict is Verdict.VIOLATED
    assert reason in result.message


@pytest.mark.parametrize(
    ("path", "specifications"),
    [
        ("kubernetes/node_dead", "api admission nodes scheduling kubelets taint_eviction endpoints accounts end_to_end"),
        ("trials/cloud-and-nodes/audit/one-account.log.gz", "cloud load_balancers routes"),
        ("trials/cloud-and-nodes/audit/own-accounts.log.gz", "cloud load_balancers routes"),
    ],
)
def test_an_unedited_log_holds(path, specifications):
    result = check_recorded(path, "all")
    assert result.verdict is Verdict.HOLDS
    assert [name for name in specifications.split() if not count(result, name).accepted] == []


def test_a_paused_former_leader_excuses_a_healthy_node_that_is_declared_unreachable():
    assert count(check_recorded("kubernetes/kcm_zombie", "nodes"), "nodes").outside == 2


def test_a_simulated_kubelet_may_report_the_start_of_a_pod_that_is_deleted():
    assert check_recorded("kubernetes/kcm_zombie", "kubelets").verdict is Verdict.HOLDS


def test_a_watch_shows_no_forced_deletion():
    message = check_recorded("kubernetes/node_dead/watch-a1.ndjson.gz", "kubelets").message
    assert "7 writes could not be checked, since only an audit log tells whether its kubelet has removed a pod" in message


def test_lost_writes_are_no_reason_for_a_specification_without_writes():
    assert "the logs lack a Job" in check_recorded("kubernetes/restore_bump", "job").message


def test_a_watch_that_skips_an_event_is_named_once():
    result = check_against("api", [str(TESTDATA / "kubernetes/edited_watch_event_missing")], None, Limits())
    assert result.message.count("the watch ") == 1


UNSCALED = {"lines": [19, 23], "where": {"objectRef.resource": "statefulsets"}, "set": {"responseObject.spec.replicas": 2}}
EDITED = {
    "where": {"responseObject.kind": "StatefulSet", "responseObject.metadata.generation": 2},
    "set": {"responseObject.spec.revisionHistoryLimit": 9},
}
"""A new generation without a visible change would suggest a masked template."""
FAILED = {"lines": [15, 22], "where": {"objectRef.name": "web-1"}, "set": {"responseObject.status.phase": "Failed"}}


@pytest.mark.parametrize(
    ("changes", "verdict"),
    [
        ([], Verdict.VIOLATED),
        ([FAILED], Verdict.HOLDS),
        ([FAILED, {"line": 32, "replace": {"127.0.0.2": "127.0.0.3"}}], Verdict.VIOLATED),
    ],
    ids=["no reason", "former leader", "its own creator"],
)
def test_only_another_leader_may_delete_the_namesake_of_a_failed_pod(check, changes, verdict):
    assert check("stateful_set", "two-leaders-ordinals", UNSCALED, EDITED, *changes).verdict is verdict
