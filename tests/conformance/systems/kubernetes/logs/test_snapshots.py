"""Rotated audit logs with snapshots. The oracle is the whole log, of which each write is explained."""

import json
import zipfile
from functools import cache
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest
import yaml

import kubeproof
from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.check.grouping import group_paths
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import guess_resource
from kubeproof.conformance.systems.kubernetes.logs.facts.reduction import reduce_object
from kubeproof.conformance.systems.kubernetes.logs.snapshots.detection import COMMAND
from kubeproof.conformance.systems.kubernetes.logs.snapshots.mentions import Mentions
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.impl.client.requests import (
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    LEASES,
    PODS,
    SERVICES,
    create,
    delete_by_name,
    get,
    merge,
)
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.kinds import BY_NAME
from tests.commands import run
from tests.conformance.check.screens import diagnose
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, list_objects, write_log
from tests.conformance.systems.kubernetes.logs.mutated_writes import check_log
from tests.conformance.systems.kubernetes.logs.test_explanations import select


def take_snapshot(cluster):
    """Return the objects, and log a request for each of their kinds."""
    listed = [value for value in list_objects(cluster) if not value["apiVersion"].startswith("rbac")]
    last = {name: field for name, field in cluster.events[-1].items() if not name.endswith("Object")}
    for resource in sorted({BY_NAME[value["apiVersion"], value["kind"]].resource for value in listed}):
        request = {"verb": "list", "requestURI": resource.everywhere, "objectRef": {"resource": resource.plural}}
        cluster.events.append(last | request | {"auditID": str(len(cluster.events)), "responseStatus": {"code": 200}})
    return sorted(listed, key=lambda value: value["kind"] != "Lease")


@cache
def record_text():
    cluster = AuditedCluster()
    snapshots = {}

    def pause(name):
        cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": name}}))
        snapshots[name] = take_snapshot(cluster)
        cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": f"{name}-listed"}}))
        cluster.run_for(20)

    cluster.roll_out("web")
    pause("stale")
    cluster.change(SERVICES, "web", ports=[{"port": 81}])
    cluster.change(DEPLOYMENTS, "web", replicas=3)
    pause("before")
    cluster.events.clear()
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "first"}}))
    cluster.run_for(1)
    pause("during")
    pod = cluster.send(get(PODS.path(NAMESPACE))).body["items"][0]
    cluster.audit(delete_by_name(PODS.path(NAMESPACE, pod["metadata"]["name"])))
    cluster.run_for(20)
    cluster.change(DEPLOYMENTS, "web", replicas=4)
    pause("after")
    events = [*cluster.events]
    cluster.change(SERVICES, "web", ports=[{"port": 82}])
    cluster.change(DEPLOYMENTS, "web", replicas=1)
    pause("late")
    return json.dumps({"events": events, **snapshots})


@pytest.fixture
def cluster():
    return SimpleNamespace(**json.loads(record_text()))


def as_json(objects):
    return json.dumps({"apiVersion": "v1", "items": objects, "kind": "List", "metadata": {"resourceVersion": ""}}, indent=4)


def as_yaml(objects):
    return yaml.dump(json.loads(as_json(objects)), Dumper=getattr(yaml, "CSafeDumper", yaml.SafeDumper))


def split_kinds(objects):
    """Yield the lists as an API server sends them."""
    revision = str(max(int(value["metadata"]["resourceVersion"]) for value in objects))
    for version, kind in dict.fromkeys((value["apiVersion"], value["kind"]) for value in objects):
        own = [value for value in objects if value["kind"] == kind]
        items = [{name: part for name, part in value.items() if name not in ("kind", "apiVersion")} for value in own]
        yield {"kind": f"{kind}List", "apiVersion": version, "metadata": {"resourceVersion": revision}, "items": items}


def as_cluster_info(objects):
    logs = (
        "==== START logs for container main of pod shop/web ====\nhello\n==== END logs for container main of pod shop/web ====\n"
    )
    return "".join(json.dumps(listed, indent=4) + "\n" for listed in split_kinds(objects)) + logs


def as_transcript(objects, query=""):
    paths = ((BY_NAME[listed["apiVersion"], listed["kind"][:-4]].resource.everywhere, listed) for listed in split_kinds(objects))
    return "".join(f"GET {path}{query}\n{json.dumps(listed)}\n" for path, listed in paths)


def as_recorded(objects, **marks):
    lines = []
    for listed in split_kinds(objects):
        stream = f"server/{guess_resource(listed['kind'].removesuffix('List'), '')}"
        lines.append({"kind": "LIST", "stream": stream, "t": None, **listed["metadata"], "items": listed["items"], **marks})
    return "".join(json.dumps(line) + "\n" for line in lines)


@pytest.fixture
def check(tmp_path):
    def check_both(events, text):
        (tmp_path / "dump").write_text(text)
        return check_merged([write_log(tmp_path / "audit.log", events), str(tmp_path / "dump")], None, Limits())

    return check_both


def change_port(objects):
    [service] = [value for value in objects if (value["kind"], value["metadata"]["name"]) == ("Service", "web")]
    service["spec"]["ports"][0]["targetPort"] = 99


def plant_port(events):
    """Give Endpoints another port than their Service has, which the log never mentions. Return the log up to that write."""
    event = select(events, "update", "endpoints")[1]
    for side in ("requestObject", "responseObject"):
        event[side]["subsets"][0]["ports"][0]["port"] = 99
    return events[: events.index(event) + 1]


@pytest.mark.parametrize(
    ("form", "time"),
    [(as_yaml, "before"), (as_json, "after"), (as_cluster_info, "during"), (as_recorded, "before"), (as_transcript, "during")],
)
def test_a_snapshot_explains_all_writes(check, cluster, form, time):
    result = check(cluster.events, form(getattr(cluster, time)))
    assert (result.verdict, result.details.unexplained_writes) == ("holds", [])
    assert not result.details.snapshot_command


@pytest.mark.parametrize("time", ["before", "during", "after"])
def test_a_snapshot_exposes_a_wrong_write(check, cluster, time):
    events = cluster.events
    line = len(plant_port(events))
    write = check(events, as_json(getattr(cluster, time))).details.unexplained_writes[0]
    assert (write.status, write.line) == ("unexplained", line)


def test_a_rule_names_a_needless_deletion_before_the_snapshot(check, cluster):
    assert check(cluster.events, as_transcript(cluster.after)).verdict == "holds"
    [deletion] = select(cluster.events, "delete", "pods")
    deletion["userAgent"] = select(cluster.events, "create", "pods")[0]["userAgent"]
    result = check(cluster.events, as_transcript(cluster.after))
    assert result.details.properties["only_surplus_is_deleted"] == "violated"
    assert result.details.properties["writes_are_explained"] == "violated"
    assert "expected at least 3 active pods, got 2" in result.message


@pytest.mark.parametrize("is_reduced", [False, True])
def test_a_later_recording_leaves_the_rules_their_snapshot(tmp_path, cluster, is_reduced):
    [deletion] = select(cluster.events, "delete", "pods")
    deletion["userAgent"] = select(cluster.events, "create", "pods")[0]["userAgent"]
    write_log(tmp_path / "audit.log", cluster.events)
    (tmp_path / "snapshot.txt").write_text(as_transcript(cluster.after))
    watched = [value for value in cluster.after if value["kind"] in ("Pod", "Lease")]
    recording = as_recorded([*map(reduce_object if is_reduced else dict, watched)], reduced=is_reduced)
    (tmp_path / "watches.ndjson").write_text(recording)
    details = check_file(str(tmp_path), None, Limits()).details
    assert {violation.property for violation in details.violations} == {"only_surplus_is_deleted", "writes_are_explained"}


@pytest.mark.parametrize("time", ["after", "late"])
def test_a_result_says_if_the_logs_do_not_reach_their_snapshot(check, cluster, time):
    result = check(cluster.events, as_transcript(getattr(cluster, time)))
    assert any("a minute past it" in remark for remark in result.details.remarks) == (time == "late")


def test_the_first_write_of_a_replica_set_is_checked_against_its_converged_size(check):
    cluster = AuditedCluster()
    cluster.roll_out("web")
    cluster.run_for(20)
    cluster.events.clear()
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "first"}}))
    cluster.run_for(20)
    cluster.change(DEPLOYMENTS, "web", replicas=4)
    cluster.run_for(20)
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "last"}}))
    snapshot = as_transcript(take_snapshot(cluster))
    events = json.loads(json.dumps(cluster.events))
    assert check(events, snapshot).verdict == "holds"
    scaling = select(events, "update", "replicasets")[0]
    for side in ("requestObject", "responseObject"):
        scaling[side]["spec"]["replicas"] = 3
    write = check(events, snapshot).details.unexplained_writes[0]
    assert (write.line, write.doubt) == (events.index(scaling) + 1, None)


def test_the_requests_of_a_snapshot_count_at_the_level_metadata(tmp_path, cluster):
    change_port(cluster.during)
    start = {"kind": "Event", "apiVersion": "audit.k8s.io/v1", "level": "Metadata"}
    events = [start | event if event["verb"] == "list" else event for event in cluster.events]
    (tmp_path / "dump").write_text(as_transcript(cluster.during))
    assert check_log(events, is_eks=False, snapshot=tmp_path / "dump").verdict == "violated"


def test_a_service_may_have_changed_if_the_policy_omits_services(check, cluster):
    change_port(cluster.during)
    events = [event for event in cluster.events if event["objectRef"]["resource"] != "services"]
    assert check(events, as_transcript(cluster.during)).verdict == "holds"


def test_a_service_may_have_changed_between_a_snapshot_and_the_log(check, cluster):
    change_port(cluster.before)
    assert check(cluster.events, as_transcript(cluster.before)).verdict == "holds"


@pytest.mark.parametrize(("query", "verdict"), [("", "violated"), ("?labelSelector=a", "holds")])
def test_only_a_list_without_a_selector_proves_that_a_pod_is_absent(check, cluster, query, verdict):
    cluster.during.remove([value for value in cluster.during if value["kind"] == "Pod"][-1])
    assert check(cluster.events, as_transcript(cluster.during, query)).verdict == verdict


def test_a_transcript_may_have_failed_requests_but_no_truncated_response(check, cluster):
    text = "GET /api/v1/forbidden\n" + as_transcript(cluster.during)
    details = check(cluster.events, text).details
    assert details.unexplained_writes == []
    assert not details.warnings
    assert f"dump:{len(text.splitlines())}: expected a list in JSON" in check(cluster.events, text[:-9]).message


def test_what_is_certain_proves_a_violation(check, cluster):
    for side in ("requestObject", "responseObject"):
        select(cluster.events, "create", "pods")[0][side]["spec"]["containers"][0]["image"] = "wrong"
    assert check(cluster.events, as_recorded(cluster.during)).details.properties["writes_are_explained"] == "violated"


@pytest.mark.parametrize("time", ["stale", "after", "late"])
def test_changes_between_snapshot_and_log_raise_no_alarm(check, cluster, time):
    assert check(cluster.events, as_json(getattr(cluster, time))).verdict == "holds"


def test_a_pod_that_a_selector_hides_proves_nothing(check, cluster):
    hidden = [value for value in cluster.during if value["kind"] == "Pod"][-1]
    cluster.during.remove(hidden)
    result = check(cluster.events, as_json(cluster.during))
    assert result.verdict == "unknown"
    assert "unless the snapshot omits objects" in result.message


@pytest.mark.parametrize("seed", [*range(5), *[pytest.param(seed, marks=pytest.mark.slow) for seed in range(5, 100)]])
def test_no_part_of_any_snapshot_makes_a_part_of_the_log_violated(check, cluster, seed):
    random = Random(seed)
    objects = getattr(cluster, ["stale", "before", "during", "after", "late"][seed % 5])
    events = cluster.events[random.choice([0, random.randrange(10)]) : random.randrange(12, len(cluster.events) + 1)]
    assert check(events, as_json([value for value in objects if random.random() < 0.8])).verdict in ("holds", "unknown")


def test_a_snapshot_of_another_cluster_is_named_and_not_used(check, cluster):
    text = as_json(cluster.during).replace('"uid": "', '"uid": "0').replace("app:2", "app:9")
    result = check(cluster.events, text)
    assert result.verdict == "unknown"
    assert "another cluster" in result.message


def test_redacted_and_reduced_objects_raise_no_alarm(check, cluster):
    assert check(cluster.events, as_json(cluster.during).replace("app:2", "***HIDDEN***")).verdict == "holds"
    assert check(cluster.events, as_recorded([*map(reduce_object, cluster.during)], reduced=True)).verdict == "holds"


def test_an_invalid_object_is_named_and_not_used(check, cluster):
    [service] = [value for value in cluster.during if (value["kind"], value["metadata"]["name"]) == ("Service", "web")]
    service["spec"] = 7
    result = check(cluster.events, as_json(cluster.during))
    assert result.verdict == "holds"
    assert "dump: an object was not used" in result.message


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (lambda text: text[: text.rindex("- apiVersion")], "truncated file"),
        (lambda text: text.replace("kind: Lease", "kind: a: b"), "dump:4: expected JSON or YAML"),
        (lambda text: text.replace("uid:", "id:"), "metadata.uid: expected a text"),
    ],
)
def test_a_damaged_snapshot_is_invalid(check, cluster, damage, message):
    result = check(cluster.events, damage(as_yaml(cluster.during)))
    assert result.verdict == "invalid"
    assert message in result.message


def test_a_log_without_its_start_gets_the_command(tmp_path, cluster):
    result = check_file(write_log(tmp_path / "audit.log", cluster.events), None, Limits())
    assert result.details.snapshot_command == COMMAND
    assert any("kubeproof help checking-kubernetes.md" in line for line in diagnose(result).scope)
    assert COMMAND in Path(__file__).parents[5].joinpath("docs/checking-kubernetes.md").read_text()
    assert not any(kind in COMMAND for kind in ("secrets", "configmaps"))


def test_a_snapshot_joins_its_log_however_both_are_given(tmp_path, cluster):
    folder = tmp_path / "both"
    folder.mkdir()
    log = write_log(folder / "audit.log", cluster.events)
    dump = folder / "dump.yaml"
    dump.write_text(as_yaml(cluster.during))
    with zipfile.ZipFile(tmp_path / "both.zip", "w") as archive:
        for path in folder.iterdir():
            archive.write(path, path.name)
    assert json.loads(run(["check", log, str(dump), "--json"]).stdout)["unexplained_writes"] == []
    for path in (folder, tmp_path / "both.zip"):
        details = check_file(str(path), None, Limits()).details
        assert details.unexplained_writes == details.skipped_files == []
    assert kubeproof.check(dump, log).verdict == "holds"
    assert "expected an audit log" in kubeproof.check(dump).message


@pytest.mark.parametrize("names", ["audit audit", "dump dump", "watch dump", "other dump", "audit other dump"])
def test_other_paths_stay_apart(tmp_path, cluster, names):
    write_log(tmp_path / "audit", cluster.events)
    (tmp_path / "dump").write_text(as_json(cluster.during))
    (tmp_path / "watch").write_text(as_recorded(cluster.during))
    (tmp_path / "other").write_text('{"kubeproof":"run","system":"raft"}\n')
    assert len(group_paths([str(tmp_path / name) for name in names.split()], Limits())) > 1
    assert len(group_paths([str(tmp_path / name) for name in ("audit", "watch", "dump")], Limits())) == 1


def test_a_new_pod_is_not_expected_in_a_snapshot_if_its_binding_ends_first():
    binding = Call(1, "", "POST", PODS, Key("n", "new"), "binding", None, 201, None, 2, 3)
    creation = Call(2, "", "POST", PODS, Key("n", "new"), "", None, 201, {"metadata": {"resourceVersion": "9"}}, 1, 4)
    mentions = Mentions([binding, creation])
    assert (mentions.list_existing(PODS, 8), mentions.list_existing(PODS, 9)) == (set(), {creation.key})


def test_an_object_is_not_expected_in_a_snapshot_after_a_creation_without_a_name():
    creation = Call(1, "", "POST", ENDPOINT_SLICES, Key("n", ""), "", None, 201, None, 1, 2)
    update = Call(2, "", "PUT", ENDPOINT_SLICES, Key("n", "web-x"), "", None, 200, None, 3, 4)
    assert Mentions([update]).list_existing(ENDPOINT_SLICES, 1) == {update.key}
    assert not Mentions([creation, update]).list_existing(ENDPOINT_SLICES, 1)


@pytest.mark.parametrize(("resource", "name"), [(SERVICES, "web"), (ENDPOINTS, "")])
def test_a_deletion_may_change_an_object_that_it_does_not_name(resource, name):
    deletion = Call(1, "", "DELETE", resource, Key("n", name), "", None, 200, None, 1, 2)
    creation = Call(2, "", "POST", ENDPOINTS, Key("n", "web"), "", None, 201, None, 3, 4)
    assert Mentions([deletion, creation]).objects[ENDPOINTS][creation.key].has_hidden_past
    deletion.ended = 5
    assert Mentions([creation, deletion]).objects[ENDPOINTS][creation.key].has_hidden_past
    assert not Mentions([creation]).objects[ENDPOINTS][creation.key].has_hidden_past


@pytest.mark.parametrize("part", ["spec", "status"])
def test_a_trimmed_snapshot_raises_no_alarm(check, cluster, part):
    for value in cluster.during:
        value.pop(part, None)
    assert check(cluster.events, as_json(cluster.during)).verdict == "holds"


@pytest.mark.parametrize(("form", "has_responses"), [(as_json, True), (as_transcript, False)])
def test_a_later_snapshot_does_not_tell_whose_an_orphan_was(check, form, has_responses):
    cluster = AuditedCluster()
    cluster.roll_out("web")
    cluster.run_for(20)
    cluster.events.clear()
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "first"}}))
    cluster.run_for(20)
    for replicas in (3, 4):
        cluster.change(DEPLOYMENTS, "web", replicas=replicas)
        cluster.run_for(20)
    for pod in cluster.send(get(PODS.path(NAMESPACE))).body["items"]:
        cluster.audit(
            merge(PODS.path(NAMESPACE, pod["metadata"]["name"]), {"metadata": {"labels": None, "ownerReferences": None}})
        )
    cluster.run_for(20)
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "last"}}))
    for event in () if has_responses else select(cluster.events, "patch", "pods"):
        del event["responseObject"]
    result = check(cluster.events, form(list_objects(cluster)))
    assert result.verdict == "holds", result.message


def test_a_folder_of_logs_joins_its_snapshot_and_one_of_histories_does_not(tmp_path, monkeypatch, cluster):
    monkeypatch.chdir(tmp_path)
    for name in ("logs", "store"):
        (tmp_path / name).mkdir()
    write_log(tmp_path / "logs/audit", cluster.events)
    (tmp_path / "dump").write_text(as_json(cluster.during))
    (tmp_path / "raft").write_text('{"kubeproof":"run","system":"raft"}\n')
    unwritten = "{:type :invoke, :process 1, :f :read, :value nil}\n{:type :ok, :process 1, :f :read, :value 3}\n"
    (tmp_path / "store/history.edn").write_text(unwritten)
    with zipfile.ZipFile("store.zip", "w") as archive:
        archive.write("store/history.edn")
        archive.writestr("store/results.edn", "{}")
    groups = group_paths(["store", "logs", "raft", "dump"], Limits())
    assert [group.paths for group in groups] == [["store"], ["logs", "dump"], ["raft"]]
    assert kubeproof.check("logs", "dump", "store", merge=False).verdict == "unknown"
    assert "got jepsen-store" in kubeproof.check("logs", "dump", "store.zip", merge=False).message
    assert kubeproof.check("logs", "dump", "store").verdict == "invalid"
    assert kubeproof.check("logs", "dump", "store", format_="kubernetes")
