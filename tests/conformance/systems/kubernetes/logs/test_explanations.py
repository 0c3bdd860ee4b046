"""`check` on audit logs of the reference, with planted mistakes and gaps, and on those of the real controllers."""

import json
from datetime import datetime, timedelta
from functools import cache
from importlib.resources import files

import msgspec
import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import FieldDifference
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.kubernetes.logs import explanations
from kubeproof.conformance.systems.kubernetes.objects.edges import UNLOGGED_S
from kubeproof.conformance.systems.kubernetes.write_validation import engine, search
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import decode_body
from kubeproof.impl.client.requests import (
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    NAMESPACES,
    NODES,
    PODS,
    REPLICA_SETS,
    RESOURCE_QUOTAS,
    SERVICES,
    STATEFUL_SETS,
    create,
    delete_by_name,
    merge,
)
from tests.commands import run
from tests.conformance.check.screens import format_result
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template, write_log
from tests.conformance.systems.kubernetes.logs.mutated_writes import FLAGGED, Mutator, check_batch, check_log, list_outcomes
from tests.conformance.systems.kubernetes.logs.test_kinship import make_etcd_log
from tests.recorded import TESTDATA

ID = "writes_are_explained"
TRIALS = TESTDATA / "trials" / "audit"


@cache
def record_text(workloads, pause_s):
    cluster = AuditedCluster()
    for number in range(workloads):
        cluster.roll_out(f"web-{number}")
        cluster.run_for(pause_s)
    cluster.change(DEPLOYMENTS, "web-0", replicas=3)
    cluster.run_for(UNLOGGED_S + 1)  # The last seconds of a log prove nothing.
    cluster.audit(merge(NAMESPACES.path("", NAMESPACE), {"metadata": {"annotations": {"state": "converged"}}}))
    return json.dumps(cluster.events)


def record(workloads=1, pause_s=20):
    return json.loads(record_text(workloads, pause_s))


def select(events, verb, resource, subresource=""):
    wanted = {"resource": resource, "subresource": subresource}.items()
    return [event for event in events if event["verb"] == verb and wanted <= event["objectRef"].items()]


def plant_image(events, image="app:1"):
    """Give the last new pod the old image, and return its line."""
    event = select(events, "create", "pods")[-1]
    name = event["responseObject"]["metadata"]["name"]
    later = [other["responseObject"] for other in events if other["objectRef"]["name"] == name and "responseObject" in other]
    for pod in (event["requestObject"], event["responseObject"], *later):
        pod["spec"]["containers"][0]["image"] = image
    return events.index(event) + 1


def list_statuses(result):
    return {write.status for write in result.details.unexplained_writes}


@pytest.fixture
def check(tmp_path):
    return lambda events, **options: check_file(write_log(tmp_path / "audit.log", events), None, Limits(), **options)


@pytest.fixture
def syncs(monkeypatch):
    """The numbers of the objects that each sync has read."""
    reads = []
    run_sync = search.run_sync

    def count(subject, attempt, *further):
        sync = run_sync(subject, attempt, *further)
        reads.append(sum(map(len, attempt.view.read.values())))
        return sync

    monkeypatch.setattr(search, "run_sync", count)
    return reads


def test_an_accepted_write_hides_none_that_differs_otherwise(check, monkeypatch):
    monkeypatch.setattr(explanations, "KEPT", 1)
    events = record()
    line = plant_image(events)
    select(events, "create", "pods")[0]["requestObject"]["spec"]["hostname"] = "other"
    with accept_keys([f"{ID}: unexplained replicaset-controller POST spec.hostname of pods shop/web-0-*"]) as acceptance:
        result = check(events)
    assert f"{ID}: unexplained replicaset-controller POST spec.containers.image of pods shop/web-0-*" in acceptance.found
    assert [violation.evidence[0].line for violation in result.details.violations if violation.property == ID] == [line]


def test_an_accepted_write_hides_no_doubt_about_another(check):
    events = record()
    select(events, "create", "pods")[0]["requestObject"]["spec"]["hostname"] = "other"
    with accept_keys(()) as first:
        check(events)
    for side in ("requestObject", "responseObject"):
        select(events, "create", "pods")[-1][side]["metadata"]["annotations"] = {"a": "b"}
    with accept_keys([*first.found]) as second:
        assert check(events).verdict is Verdict.UNKNOWN
    with accept_keys([*second.found]):
        assert check(events).verdict is Verdict.HOLDS


def test_each_write_is_counted_once_for_its_controller(check):
    events = record()
    result = check(events + events[-3:])
    assert result.details.properties[ID] is Verdict.HOLDS
    senders = [event["userAgent"].rpartition("/")[2] for event in events if event["userAgent"] != "kubectl"]
    explained = {name: counts.explained for name, counts in result.details.writes.items()}
    assert explained == {name: senders.count(name) for name in senders}


@pytest.mark.parametrize("policy", ["complete", "EKS", "only accepted writes"])
def test_a_wrong_image_is_shown_with_its_line_and_diff(check, policy):
    events = [event for event in record() if event["responseStatus"]["code"] < 300 or policy != "only accepted writes"]
    if policy == "EKS":
        for event in select(events, "patch", "pods", "status"):
            del event["responseObject"]
    line = plant_image(events)
    result = check(events)
    write = result.details.unexplained_writes[0]
    assert (result.verdict, result.property, result.details.line, write.line) == (Verdict.VIOLATED, ID, line, line)
    assert write.differences == [FieldDifference("spec.containers[0].image", '"app:1"', '"app:2"')]
    assert [other.line for other in result.details.unexplained_writes if other.status != "undecided"] == [line]
    assert '+ spec.containers[0].image: "app:1"' in format_result(result)


@pytest.mark.parametrize(("namespace", "verdict"), [(NAMESPACE, Verdict.UNKNOWN), ("other", Verdict.VIOLATED)])
def test_an_unread_write_puts_only_the_wrong_writes_of_its_namespace_in_doubt(tmp_path, namespace, verdict):
    events = record()
    line = plant_image(events)
    unread = {"auditID": "a", "stage": "ResponseComplete", "requestURI": f"/api/v1/namespaces/{namespace}/pods", "verb": "create"}
    path = tmp_path / "audit.log"
    path.write_text("".join(f"{text}\n" for text in (*map(json.dumps, events), unread)))
    result = check_file(str(path), None, Limits())
    screen = format_result(result)
    assert result.verdict is verdict
    assert ("VIOLATED" in screen) is (verdict is Verdict.VIOLATED)
    assert f"audit.log:{line}" in screen
    assert screen.count('+ spec.containers[0].image: "app:1"') == 1


def test_random_mutations_are_flagged_at_their_lines():
    events = record()
    assert list_outcomes(check_log(events, is_eks=False, snapshot=None)) == {}
    batches = Mutator(events, seed=1).draw_batches(3)
    assert len(batches) == 3
    for [mutation] in batches:
        assert check_batch(events, [mutation], is_eks=False)[mutation.position + 1] in FLAGGED, mutation.what


def test_a_diff_hides_confidential_values(check):
    events = record()
    pod = select(events, "create", "pods")[-1]["requestObject"]
    pod["spec"]["containers"][0] |= {"env": [{"name": "KEY", "value": "hunter2"}], "args": ["--key=hunter2"]}
    pod["data"] = {"password": "hunter2"}
    write = check(events).details.unexplained_writes[0]
    assert ["<hidden" in difference.logged for difference in write.differences] == [True] * 3
    assert "hunter2" not in repr(write)


def test_an_unknown_release_excuses_only_what_differs_between_known_ones(check):
    events = json.loads(record_text(1, 20).replace("/v1.36.", "/v1.99."))
    assert check(events).verdict is Verdict.HOLDS
    line = plant_image(events)
    result = check(events)
    assert result.verdict is Verdict.UNKNOWN
    assert [write.line for write in result.details.unexplained_writes if write.status == "unexplained"] == [line]
    assert 'image "app:1", where the reference has' in result.message


def test_a_difference_without_consequences_is_unknown(check):
    events = record()
    for side in ("requestObject", "responseObject"):
        select(events, "create", "pods")[-1][side]["metadata"]["annotations"] = {"a": "b"}
    result = check(events)
    assert result.verdict is Verdict.UNKNOWN
    assert "metadata.annotations.a" in result.message


def test_a_write_from_a_very_stale_cache_is_unknown_with_its_lag(check):
    cluster = AuditedCluster()
    cluster.create(
        REPLICA_SETS, "web", replicas=1, selector={"matchLabels": {"app": "web"}}, template=build_template("web", "app:1")
    )
    cluster.run_for(20)
    cluster.change(REPLICA_SETS, "web", replicas=2, template=build_template("web", "app:2"))
    cluster.run_for(1)
    cluster.change(REPLICA_SETS, "web", template=build_template("web", "app:3"))
    cluster.run_for(30)
    cluster.audit(
        delete_by_name(PODS.path(NAMESPACE, select(cluster.events, "create", "pods")[0]["responseObject"]["metadata"]["name"]))
    )
    cluster.run_for(UNLOGGED_S + 1)
    cluster.audit(merge(NAMESPACES.path("", NAMESPACE), {"metadata": {"annotations": {"state": "converged"}}}))
    plant_image(cluster.events, "app:2")
    result = check(cluster.events)
    assert result.verdict is Verdict.UNKNOWN
    lag_s = int(result.message.partition("--cache-lag ")[2].partition("s")[0])
    assert 30 <= lag_s <= 33
    assert [check(cluster.events, cache_lag_s=lag).verdict for lag in (10, lag_s)] == ["violated", "holds"]
    plant_image(cluster.events, "app:4")
    assert check(cluster.events).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("is_planted", "verdict"), [(True, "unknown"), (False, "holds")])
def test_different_clocks_let_no_unexplained_write_pass(tmp_path, is_planted, verdict):
    events = record()
    if is_planted:
        plant_image(events)
    users = [event for event in events if event["userAgent"] == "kubectl"]
    # Both servers log until the end.
    events.append(json.loads(json.dumps(events[-1])) | {"auditID": "last", "verb": "get"})
    for event in users:
        for key in "requestReceivedTimestamp", "stageTimestamp":
            event[key] = (datetime.fromisoformat(event[key]) + timedelta(seconds=0.5)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    write_log(tmp_path / "a.log", users)
    write_log(tmp_path / "b.log", [event for event in events if event not in users])
    result = check_file(str(tmp_path), None, Limits())
    assert result.verdict == verdict
    assert ("clocks of the API servers differ" in result.message) == is_planted


def test_an_excerpt_with_the_first_namespace_need_not_have_the_others():
    assert check_file(str(files("kubeproof") / "conformance/cli/examples/ports/audit.log"), None, Limits())


def test_a_custom_controller_gets_only_the_rules(check):
    events = record()
    plant_image(events)
    result = check(events, custom_controllers=["replicaset-controller"])
    counts = result.details.writes["replicaset-controller"]
    assert result.verdict is Verdict.HOLDS
    assert counts.exempt > counts.explained == 0
    assert check(events, custom_controllers=["replicaset-controler"]).verdict is Verdict.INVALID


def test_custom_controllers_are_an_option_and_a_key(tmp_path):
    events = record()
    plant_image(events)
    path = write_log(tmp_path / "audit.log", events)
    (tmp_path / "kubeproof.toml").write_text('check = ["audit.log"]\ncustom_controllers = ["all"]')
    assert run(["check", path]).returncode == 1
    assert run(["check", path, "--custom-controller", "all"]).returncode == 0
    assert run(["verify"], tmp_path).returncode == 0


@pytest.mark.parametrize(("name", "code"), [("job-controller", 0), ("job-controler", 2)])
def test_a_configuration_may_name_an_idle_controller_but_not_a_misspelt_one(tmp_path, name, code):
    (tmp_path / "etcd.log").write_text(make_etcd_log(1))
    (tmp_path / "kubeproof.toml").write_text(f'check = ["etcd.log"]\ncustom_controllers = ["{name}"]')
    done = run(["verify", "--jobs", "1"], tmp_path)
    assert (done.returncode, name in done.stdout) == (code, bool(code))


def test_a_write_that_never_came_is_unknown(check):
    cluster = AuditedCluster()
    cluster.create(STATEFUL_SETS, "db", selector={"matchLabels": {"app": "db"}}, template=build_template("db", "db:1"))
    cluster.stop("manager")
    cluster.change(STATEFUL_SETS, "db", replicas=2)
    line = len(cluster.events)
    assert check(cluster.events).verdict is Verdict.HOLDS
    cluster.run_for(100)
    cluster.create(SERVICES, "other", ports=[{"port": 80}])
    result = check(cluster.events)
    [write] = result.details.unexplained_writes
    assert result.verdict is Verdict.UNKNOWN
    assert (write.status, write.line, write.reference) == ("missing", line, "POST /api/v1/namespaces/shop/pods")


def test_a_logged_job_has_the_defaults_that_its_template_lacks():
    job = decode_body(create(JOBS.path("shop"), {"metadata": {}, "spec": {"template": build_template("tick", "app:1")}}))
    assert (job["metadata"]["labels"], job["spec"]["backoffLimit"]) == ({"app": "tick"}, 6)


def test_endpoints_go_with_their_service_without_an_event(check):
    cluster = AuditedCluster()
    for _ in range(2):
        cluster.create(SERVICES, "web", selector={"app": "web"}, ports=[{"port": 80}])
        cluster.run_for(20)
        cluster.audit(delete_by_name(SERVICES.path("shop", "web")))
        cluster.run_for(20)
    deletions = select(cluster.events, "delete", "endpoints")
    assert check([event for event in cluster.events if event not in deletions]).details.properties[ID] is Verdict.HOLDS


def test_a_daemon_set_may_reach_its_quota_on_any_node(check):
    cluster = AuditedCluster()
    for name in ("node-1", "node-2"):
        cluster.audit(create(NODES.path(""), {"metadata": {"name": name}}))
    cluster.create(RESOURCE_QUOTAS, "few", hard={"pods": "2"})
    template = build_template("agent", "app:1")
    template["spec"] |= {"nodeName": "", "tolerations": [{"operator": "Exists"}]}
    cluster.create(DAEMON_SETS, "agent", selector={"matchLabels": {"app": "agent"}}, template=template)
    # The node whose pod was rejected becomes the first by name.
    counts = check(json.loads(json.dumps(cluster.events).replace("node-2", "a-node"))).details.writes["daemon-set-controller"]
    assert counts.explained > counts.unexplained + counts.undecided == 0


def test_an_update_that_timed_out_may_have_been_stored(check):
    events = record()
    event = select(events, "update", "endpoints")[1]
    event |= {"responseStatus": {"code": 504}, "responseObject": None}
    assert check(events).details.properties[ID] is Verdict.HOLDS


@pytest.mark.parametrize("step", [pytest.param(13, marks=pytest.mark.long), pytest.param(1, marks=pytest.mark.slow)])
def test_gaps_raise_no_alarm(check, step):
    events = record()
    kubelets = select(events, "patch", "pods", "status")
    assert list_statuses(check([event for event in events if event not in kubelets])) == {"undecided"}
    for index in range(1, len(events) - 1, step):
        bare = {name: value for name, value in events[index].items() if not name.endswith("Object")}
        for damaged in (events[index:], [*events[:index], bare, *events[index + 1 :]]):
            assert list_statuses(check(damaged)) <= {"undecided"}, index


def test_each_wrong_count_is_found_within_the_budget(check, syncs, monkeypatch):
    monkeypatch.setattr(engine, "TASK_WRITES", 1)
    events = record()
    wrong = select(events, "update", "deployments", "status")
    for number, event in enumerate(wrong):
        event["requestObject"]["status"]["readyReplicas"] = 100 + number
    flagged = [write for write in check(events).details.unexplained_writes if write.status == "unexplained"]
    assert {write.line for write in flagged} >= {events.index(event) + 1 for event in wrong}
    accepted = {events.index(event) + 1 for event in wrong if event["responseStatus"]["code"] == 200}
    assert {write.line for write in flagged if not write.doubt} == accepted
    assert len(syncs) < 30 * len(events)


def test_a_search_that_is_cut_off_proves_nothing(check, monkeypatch):
    monkeypatch.setattr(engine, "TASK_WRITES", 1)
    events = record()
    for event in select(events, "update", "deployments", "status"):
        event["requestObject"]["status"]["collisionCount"] = 100
    assert "the search for a cache was cut off" in {write.doubt for write in check(events).details.unexplained_writes}


def test_the_work_is_linear_in_the_workloads(check, syncs):
    check(record(1, 0))
    one = sum(syncs)
    syncs.clear()
    check(record(4, 0))
    assert 2 * one < sum(syncs) <= 4 * one


def test_segments_and_workers_change_no_result(check, monkeypatch):
    events = record(3, 600)
    plant_image(events)
    whole = check(events).details
    monkeypatch.setattr(engine, "SEGMENT_CALLS", 50)
    monkeypatch.setattr(engine, "TASK_WRITES", 50)
    split = check(events, jobs=2).details
    assert (split.writes, split.unexplained_writes) == (whole.writes, whole.unexplained_writes)


@pytest.mark.parametrize("name", sorted(path.name for path in TRIALS.glob("no-rule/*")))
def test_bugs_without_a_rule_are_found_in_real_logs(name):
    result = check_file(str(TRIALS / "no-rule" / name), None, Limits())
    expected = "claims_are_retained" if name == "retained-claim-deleted.log.gz" else ID
    assert (result.verdict, result.property) == (Verdict.VIOLATED, expected)


@pytest.mark.parametrize(
    "name",
    [
        pytest.param("trials/audit/real/scaling-during-rollouts", marks=pytest.mark.long),
        pytest.param("trials/audit/real/indexed-jobs-cloud-policy", marks=pytest.mark.long),
        *[pytest.param(f"kubernetes/{name}", marks=pytest.mark.slow) for name in ("baseline", "kcm_zombie", "node_dead")],
    ],
)
def test_the_real_controllers_are_explained(name):
    result = check_file(str(TESTDATA / name), None, Limits())
    assert list_statuses(result) <= {"undecided"}
    assert sum(counts.explained for counts in result.details.writes.values()) > 20 * len(result.details.unexplained_writes)


def test_a_rollout_within_stricter_limits_is_unexplained(check):
    events = json.loads(record_text(1, 20).replace('"maxSurge": "25%"', '"maxSurge": "100%"'))
    assert list_statuses(check(events)) == {"unexplained"}


def test_an_absent_api_group_is_read_from_the_path(check):
    events = record()
    for event in events:
        event["objectRef"].pop("apiGroup", None)
    assert check(events).details.writes == check(record()).details.writes


def test_bodies_share_their_parts_only_within_one_reading(monkeypatch):
    readings = []

    def note_calls(calls, settings, **options):
        readings.append([*calls])
        return engine.explain_writes(readings[-1], settings, **options)

    monkeypatch.setattr(explanations, "explain_writes", note_calls)
    for _ in range(2):
        check_log(record(), is_eks=False, snapshot=None)
    first, second = [[id(call.response["spec"]) for call in calls if "spec" in (call.response or ())] for calls in readings]
    assert len({*first}) < len(first) / 2
    assert {*first}.isdisjoint(second)


@pytest.mark.parametrize(
    ("content", "body"),
    [
        (b' {"metadata": {"name": "a", "managedFields": []}}', {"metadata": {"name": "a"}}),
        (b'{"spec": 1, "spec": 2}', {"spec": 2}),
        (b'{"spec": "\xff"}', None),
        (b'[{"op": "test"}]', [{"op": "test"}]),
        (b"", None),
    ],
)
def test_a_body_is_decoded_in_parts_as_it_would_be_as_a_whole(content, body):
    assert explanations._decode_body(content, msgspec.json.decode) == body
