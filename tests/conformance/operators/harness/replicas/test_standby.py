"""An elected operator runs with a standby. Each planted bug of its handover is found with its cause, and a correct one passes."""

import json
import re
import sys
from pathlib import Path

import pytest

from kubeproof.conformance.operators import leadership
from kubeproof.conformance.operators.groups import merge_timeline
from kubeproof.conformance.operators.harness.inputs import Fault, OperatorTest, OwnContainer
from kubeproof.conformance.operators.harness.record import OPERATOR, Assessment, Ending, Key, Lock, Record
from kubeproof.conformance.operators.harness.replicas import election, supervisor
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.replicas.rollout import ALONE, Rollout, read_rollout
from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.operators.properties import find_acceptance
from tests import commands
from tests.conformance.operators.harness.sandbox.test_pod import needs_namespaces
from tests.conformance.operators.harness.widgets import (
    CREATE,
    DEFINITION,
    DELETE,
    GROW,
    WIDGETS,
    at,
    keep_one_order,
    operator,
    run,
)

COMMAND = (sys.executable, "-S", str(Path(__file__).parents[1] / "elected_operator.py"))
STANDBY = Fault("standby", 0)
SHORT = "duration=3"


class Sizes:
    """The oracle: after the steps CREATE, GROW and DELETE, the ConfigMap `a` has these sizes."""

    def violated(self, *_):
        return []

    def assess(self, step, state):
        value = state.get(Key("configmaps", "default", "a"))
        size = value and value["data"]["size"]
        return Assessment.EXPECTED if size == (None, "2", "3", None)[step] else Assessment.UNEXPECTED


def play(options, fault, *, steps=(CREATE, GROW), replicas=2, overlaps=False, **fields):
    tested = operator(command=(*COMMAND, *options.split()), steps=steps, nodes=1, **fields)
    startup = frozenset({WIDGETS, "(leads)"})
    return run(tested, fault, judge=Sizes(), startup=startup, replicas=replicas, overlaps=overlaps)


def list_causes(record):
    return [breach.cause for breach in record.breaches]


def list_leaders(record):
    return [term.replica for term in record.terms]


def list_writers(record):
    return [write.replica for write in record.writes if write.actor == OPERATOR]


@pytest.mark.parametrize(
    ("options", "fault", "leaders"),
    [
        ("keeps-record", STANDBY, [1]),
        ("", at("kill-before", "a"), [1, 2]),
        ("", Fault("handover", 2), [1, 2]),
        ("", at("handover", "a"), [1, 2]),
        (SHORT, Fault("lease-lost", 1), [1, 2, 1]),
        pytest.param("", Fault("freeze", 1), [1, 2], marks=pytest.mark.slow),
        pytest.param(f"{SHORT} timeout=0.75", Fault("lease-hangs", 1), [1, 2, 1], marks=pytest.mark.slow),
        pytest.param(SHORT, Fault("lease-fails", 1), [1, 1, 2], marks=pytest.mark.slow),
        pytest.param(f"{SHORT} exits", Fault("lease-lost", 1), [1, 2, 3], marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_a_correct_operator_hands_over(options, fault, leaders):
    record = play(options, fault)
    assert (record.ending.reason, list_causes(record), list_leaders(record)) == ("completed", [], leaders), record.timeline
    assert record.has_standby
    assert not any("operator-2" in write.key.name for write in record.writes)


@pytest.mark.parametrize(
    ("options", "fault", "cause"),
    [
        ("always-works", STANDBY, "standby-writes"),
        ("same-identity", STANDBY, "same-identity"),
        ("releases-any", STANDBY, "foreign-release"),
        ("releases-early", at("handover", "a"), "early-release"),
        (f"{SHORT} campaigns-once", Fault("lease-lost", 1), "no-campaign"),
        pytest.param(f"{SHORT} keeps-lease stalls", Fault("handover", 2), "no-acquisition", marks=pytest.mark.slow),
        pytest.param(f"{SHORT} tires", Fault("lease-fails", 1), "no-campaign", marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_a_breach_of_the_election_is_found_with_its_cause(monkeypatch, options, fault, cause):
    monkeypatch.setattr(supervisor, "ELECTION_S", 0)
    record = play(options, fault)
    assert list_causes(record) == [cause]
    [finding] = leadership.find_breaches(record)
    assert (finding.property, finding.advice) == leadership.BREACHES[cause]


@pytest.mark.parametrize(
    ("options", "fault", "step", "cause"),
    [
        ("drops-events", at("kill-before", "a"), 1, "has done nothing since it was a standby"),
        ("forgets-deleted", Fault("handover", 3), 3, "has done nothing since it was a standby"),
        (f"{SHORT} works-once", Fault("lease-lost", 1), 2, "replica 1 holds Lease widgets for a second time, but does nothing"),
    ],
    ids=["event", "deletion", "second term"],
)
def test_a_leader_that_does_nothing_is_named(options, fault, step, cause):
    record = play(options, fault, steps=(CREATE, GROW, DELETE))
    assert record.ending[:2] == ("unexpected-state", step)
    wrong_state = leadership.make_effect("same_state", [], "ConfigMap a differs", step)
    assert cause in leadership.blame_successor(wrong_state, record).message


def test_a_leader_that_ignores_its_successor_writes_without_the_lease():
    record = play(f"{SHORT} ignores-rival", Fault("lease-lost", 1))
    assert [write.replica for write in record.cut.list_late_writes(record.writes)] == [1]


def test_the_only_replica_restarts_in_its_pod_and_waits_before_it_leads():
    record = play("drops-events", at("kill-before", "a"), replicas=1)
    assert (record.ending.reason, record.has_standby, list_leaders(record)) == ("unexpected-state", False, [1, 2])
    assert all(term.lock.holder.startswith("operator-1_") for term in record.terms)


@pytest.mark.parametrize(
    ("options", "overlaps", "causes"),
    [("lock=new", True, ["other-lock"]), ("", True, []), pytest.param("lock=new", False, [], marks=pytest.mark.slow)],
    ids=["renamed", "kept", "renamed with Recreate"],
)
def test_two_versions_must_not_lead_together(options, overlaps, causes):
    record = play(options, Fault("upgrade", 1), replicas=1, overlaps=overlaps, older=COMMAND)
    assert (record.ending.reason, list_causes(record), list_writers(record)) == ("completed", causes, [1, 2])


@pytest.mark.parametrize(("older", "count"), [("version=1", 1), ("version=2", 0)], ids=["planted", "correct"])
def test_without_an_election_the_older_version_must_not_undo_the_new_one(older, count):
    tested = operator(command=(*COMMAND, "unelected", "version=2"), older=(*COMMAND, "unelected", older), steps=(CREATE, GROW))
    record = run(tested, Fault("upgrade", 1), judge=Sizes(), startup=frozenset({WIDGETS}), overlaps=True)
    assert record.ending.reason == "completed"
    assert [finding.property for finding in leadership.find_breaches(record)] == ["one_leader"] * count


@pytest.mark.parametrize(("share", "has_missed"), [(1e-9, True), (election.DEADLINE_SHARE, False)], ids=["overdue", "in time"])
def test_an_exit_is_compared_with_the_last_renewal(monkeypatch, share, has_missed):
    monkeypatch.setattr(election, "DEADLINE_SHARE", share)
    record = run(operator("renews=600", "panics", nodes=1), at("reject", "a-1"))
    assert (record.ending.reason, record.has_missed_renewal) == ("exit", has_missed)


@pytest.mark.parametrize(
    ("name", "is_own"),
    [("state-operator-2", True), ("operator-2.cache", True), ("my-operator-25", False), ("operator-2b7f", False)],
)
def test_an_object_of_a_replica_has_the_whole_name_of_its_pod(name, is_own):
    assert Replica(2, None, None, None, None, pod=2).is_named_in(name) == is_own


def test_the_timeline_has_a_lane_for_each_replica():
    events = [event for event in merge_timeline(play("", at("kill-before", "a"))) if event.kind in ("lease", "fault")]
    lanes = [("leads", ""), ("ended", "runs"), ("ended", "runs"), ("ended", "leads")]
    assert [(event.replica, event.lanes) for event in events] == [*zip((1, 1, 1, 2), lanes, strict=True)]


# ---- the operator's own workload


def make_workload(kind="Deployment", container=(), **spec):
    labels = {"app": "widgets"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "manager", "image": "m", **dict(container)}]}}
    spec |= {"selector": {"matchLabels": labels}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "widgets", "namespace": "default"}, "spec": spec}


def make_container(workload):
    return OwnContainer(operator(setup=[workload]).setup[-1], "manager")


def roll(**amounts):
    return {"rollingUpdate": amounts}


@pytest.mark.parametrize(
    ("workload", "rollout"),
    [
        (make_workload(), Rollout(1, overlaps=True, awaits_readiness=True)),
        (make_workload(strategy={"type": "Recreate"}), ALONE),
        (make_workload(replicas=2, strategy={"type": "Recreate"}), Rollout(2, overlaps=False)),
        (make_workload(strategy=roll(maxSurge=0, maxUnavailable="10%")), ALONE),
        (make_workload(strategy=roll(maxUnavailable=1)), Rollout(1, overlaps=True)),
        (make_workload(replicas=5, strategy=roll(maxSurge=0)), Rollout(3, overlaps=True, awaits_readiness=True)),
        (make_workload(replicas=2, strategy=roll(maxUnavailable="100%")), Rollout(2, overlaps=True)),
        (make_workload("StatefulSet"), ALONE._replace(keeps_names=True)),
    ],
)
def test_the_workload_gives_the_replicas_and_the_strategy(workload, rollout):
    assert read_rollout(make_container(workload)) == rollout


@pytest.mark.parametrize(
    ("kind", "replicas"), [("reject", (1, 1)), ("down", (1, 1)), ("kill-after", (1, 3)), ("handover", (2, 3))]
)
def test_only_a_change_of_leader_needs_a_standby(kind, replicas):
    test = OperatorTest((Fault(kind, 1),))
    assert (Rollout(1).apply(test).replicas, Rollout(3).apply(test).replicas) == replicas


@pytest.mark.parametrize(("strategy", "overlaps"), [({}, True), ({"type": "Recreate"}, False)], ids=["rolling", "Recreate"])
def test_versions_without_an_election_overlap_if_their_workload_rolls(strategy, overlaps):
    tested = operator(container=make_container(make_workload(strategy=strategy)))
    rollout = leadership.choose_rollout(tested, Record(OperatorTest(), Ending("completed", 0)))
    assert (rollout.apply(OperatorTest((Fault("upgrade", 1),))).overlaps, rollout.has_standby) == (overlaps, False)


@pytest.mark.parametrize(("holder", "obstacle"), [("from-the-plan", "put {replica} into"), ("from-the-program", "")])
def test_an_identity_that_the_plan_gives_to_all_replicas_is_no_finding(holder, obstacle):
    lock = Lock(Key("leases.coordination.k8s.io", "default", "widgets"), "Lease", holder, 15, 0)
    probe = Record(OperatorTest(), Ending("completed", 0), locks=(lock,))
    tested = operator(environment={"POD_NAME": "from-the-plan"})
    assert obstacle in leadership.find_obstacle(tested, probe)
    assert leadership.choose_rollout(tested, probe).has_standby == (not obstacle)


@pytest.mark.parametrize(("kind", "is_accepted"), [("handover", True), ("lease-hangs", True), ("reject", False)])
def test_an_effect_that_is_accepted_after_downtime_is_accepted_after_a_handover(kind, is_accepted):
    entry = find_acceptance(["same_state-1a2b3c@down"], "same_state-1a2b3c", [Fault(kind, 1)])
    assert (entry is not None) == is_accepted


@needs_namespaces
@pytest.mark.parametrize(
    ("options", "probe", "strategy", "causes"),
    [
        ("unready", "readinessProbe", {}, ["not-ready"]),
        ("", "readinessProbe", {}, []),
        pytest.param("unready", "readinessProbe", {"type": "Recreate"}, [], marks=pytest.mark.slow),
        pytest.param("unready", "livenessProbe", {"type": "Recreate"}, ["not-live"], marks=pytest.mark.slow),
    ],
    ids=["unready", "ready", "unready with Recreate", "not live"],
)
def test_a_standby_passes_the_probes_that_the_leader_passes(options, probe, strategy, causes):
    container = {probe: {"httpGet": {"path": "/", "port": 8081}, "timeoutSeconds": 5}}
    own = make_container(make_workload(container=container, replicas=2, strategy=strategy))
    record = play(f"port=8081 {options}", STANDBY, steps=[CREATE], container=own, surroundings=Surroundings())
    assert (list_causes(record), record.is_standby_examined) == (causes, True)


def play_deployed(options, fault, container=(), **fields):
    workload = make_workload(container=container)
    workload["spec"]["replicas"] = 0
    return play(options, fault, setup=[workload], container=make_container(workload), **fields)


@pytest.mark.parametrize(
    ("fault", "holders"),
    [
        (Fault("upgrade", 1), ["operator-1", "operator-2"]),
        (at("kill-before", "a"), ["operator-1", "operator-1"]),
        pytest.param(Fault("handover", 2), ["operator-1", "operator-2"], marks=pytest.mark.slow),
    ],
    ids=["upgrade", "crash", "handover"],
)
def test_a_lock_for_life_lasts_as_long_as_its_pod(fault, holders):
    replicas = 2 if fault.kind == "handover" else 1
    older = (*COMMAND, "for-life")
    record = play_deployed("for-life", fault, replicas=replicas, overlaps=fault.kind == "upgrade", older=older)
    assert (record.ending.reason, list_causes(record), [term.lock.holder for term in record.terms]) == ("completed", [], holders)
    assert {write.key.name for write in record.writes} == {"a"}
    assert not [*leadership.find_breaches(record), *record.rule_findings]
    assert leadership.plan_cuts((CREATE, GROW), [record], has_selection=True) == leadership.Cuts()


@needs_namespaces
def test_a_standby_that_waits_for_a_lock_for_life_must_be_ready():
    container = {"readinessProbe": {"httpGet": {"path": "/", "port": 8081}, "timeoutSeconds": 5}}
    record = play_deployed("for-life port=8081 unready", STANDBY, container, steps=[CREATE], surroundings=Surroundings())
    assert list_causes(record) == ["not-ready"]


@pytest.mark.parametrize(("options", "causes"), [("", ["failed-holder"]), ("clears-evicted", [])], ids=["planted", "correct"])
def test_an_evicted_pod_must_not_keep_a_lock_for_life(monkeypatch, options, causes):
    if causes:
        monkeypatch.setattr(supervisor, "ELECTION_S", 0)
    record = play_deployed(f"for-life {options}", Fault("handover", 2, is_evicted=True))
    assert (list_causes(record), list_leaders(record)) == (causes, [1] if causes else [1, 2])


@pytest.mark.parametrize(("kind", "names"), [("Deployment", ["handover 1, evicted"]), ("StatefulSet", [])])
def test_only_a_deployment_leaves_an_evicted_pod(kind, names):
    lock = Lock(Key("configmaps", "default", "widgets"), "ConfigMap", "operator-1", 0, 0, is_for_life=True)
    probe = Record(OperatorTest(), Ending("completed", 0), locks=(lock,))
    tested = operator(container=make_container(make_workload(kind)))
    assert [*map(str, leadership.plan_eviction(tested, probe, [Fault("handover", 1), Fault("handover", 2)]))] == names


def test_the_wait_for_a_lease_is_no_part_of_a_step(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.operators.harness.play.RESTLESS_S", 1)
    tested = operator(command=(*COMMAND, "duration=5"), steps=(CREATE,), nodes=1)
    startup = frozenset({WIDGETS, "(leads)"})
    record = run(tested, Fault("lease-lost", 1), judge=Sizes(), startup=startup, replicas=2, patience_s=1)
    assert record.ending.reason == "completed", record.ending


# ---- whole campaigns


def run_deployed(folder, workload, options, only, *arguments):
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"}
    binding = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "widgets"}}
    binding |= {"roleRef": role, "subjects": [{"kind": "ServiceAccount", "name": "default", "namespace": "default"}]}
    (folder / "install.yaml").write_text(json.dumps([DEFINITION, binding, workload]))
    (folder / "plan.yaml").write_text(json.dumps({"deploy": "install.yaml", "nodes": 1, "steps": [{"create": CREATE.value}]}))
    command = ["operator", str(folder / "plan.yaml"), "--json", "--only", only, "--patience", "0.3", *arguments]
    return json.loads(commands.run([*command, "--", *COMMAND, *options.split()], patches=[keep_one_order]).stdout)


@pytest.mark.parametrize(
    ("options", "verdict"),
    [("generates", "violated"), pytest.param("", "holds", marks=pytest.mark.slow)],
    ids=["planted", "correct"],
)
def test_replicas_without_an_election_all_run_once_the_plan_accepts_that(tmp_path, options, verdict):
    workload = make_workload(replicas=2)
    alone = run_deployed(tmp_path, workload, f"unelected {options}", "^down 1$")
    assert alone["verdict"] == "unknown"
    [id_] = re.findall(r"--accept (never_elects-\w+)", alone["message"])
    together = run_deployed(tmp_path, workload, f"unelected {options}", "^replicas", "--accept", id_)
    assert together["verdict"] == verdict, together["message"]
    assert together["standby"].startswith("2 replicas were active")
    assert ("there are 2 of ConfigMap a-*, not 1" in together["message"]) == bool(options)


@pytest.mark.parametrize(("fault", "count"), [(at("kill-before", "a"), 3), (Fault("down", 1), 4)], ids=str)
def test_active_replicas_restart_after_a_fault(fault, count):
    tested = operator(command=(*COMMAND, "unelected"), steps=(CREATE, GROW), nodes=1)
    record = run(tested, fault, judge=Sizes(), startup=frozenset({WIDGETS}), peers=1)
    assert (record.ending.reason, None in record.reached) == ("completed", False)
    assert sum(entry.status == "runs" for entry in record.timeline) == count


@pytest.mark.parametrize(
    ("replicas", "name", "step", "is_doubted"),
    [(2, None, 0, True), (1, None, 0, False), (2, "widgets", 0, False), (2, "widgets", 1, True), (2, "of-operator-1", 0, True)],
)
def test_several_replicas_need_a_common_lock(replicas, name, step, is_doubted):
    locks = (Lock(Key("leases.coordination.k8s.io", "default", name), "Lease", "operator-1", 15, step),) if name else ()
    record = Record(OperatorTest(), Ending("completed", 0), locks=locks, elects_leader=bool(locks))
    assert bool(leadership.doubt_election(make_container(make_workload(replicas=replicas)), record)) == is_doubted


def test_a_probe_that_is_not_sent_is_named(tmp_path):
    workload = make_workload(container={"readinessProbe": {"exec": {"command": ["true"]}}})
    result = run_deployed(tmp_path, workload, "", "^standby", "--require", "standby_is_available")
    omitted = "the readinessProbe of a standby is not checked, since a probe with `exec` is not sent"
    assert (result["verdict"], omitted in result["message"], omitted in result["notes"]) == ("unknown", True, True)


@pytest.mark.parametrize(
    ("options", "violated"),
    [("always-works", "no_write_without_lease"), pytest.param("", None, marks=pytest.mark.slow)],
    ids=["planted", "correct"],
)
def test_a_campaign_reports_its_standby(tmp_path, options, violated):
    plan = tmp_path / "plan.yaml"
    plan.write_text(json.dumps({"setup": [DEFINITION], "nodes": 1, "steps": [{"create": CREATE.value}]}))
    only = "^standby" if violated else "^(standby|handover)"
    report = tmp_path / "report.html"
    arguments = ["operator", str(plan), "--json", "--only", only, "--patience", "0.3", "--report", str(report)]
    result = json.loads(commands.run([*arguments, "--", *COMMAND, *options.split()], patches=[keep_one_order]).stdout)
    assert [group["property"] for group in result["groups"]] == [violated] * bool(violated), result["message"]
    assert result["standby"] == ("a standby took part in 1 test" if violated else "a standby took part in 3 tests")
    if violated:
        assert '<i class="lane leads" title="replica 1 leads">' in report.read_text()
    else:
        assert (result["properties"]["one_leader"], result["properties"]["standby_takes_over"]) == ("holds", "holds")
        assert result["properties"]["lease_is_released"] == "holds"


def test_a_leader_that_ignores_sigterm_has_kept_its_lease():
    tested = operator(command=(*COMMAND, "ignores-sigterm"), steps=(CREATE,), nodes=1)
    record = run(tested, Fault("handover", 1), judge=Sizes(), startup=frozenset({WIDGETS, "(leads)"}), patience_s=0.5)
    assert (record.has_released_lock, record.kept_lock and record.kept_lock.key.name) == (False, "widgets")


def test_a_user_can_require_the_release_of_the_lease(tmp_path):
    plan = tmp_path / "plan.yaml"
    plan.write_text(json.dumps({"setup": [DEFINITION], "nodes": 1, "steps": [{"create": CREATE.value}]}))
    arguments = ["operator", str(plan), "--json", "--only", "^handover 1$", "--patience", "0.3", "--require", "lease_is_released"]
    result = json.loads(commands.run([*arguments, "--", *COMMAND, "keeps-lease"], patches=[keep_one_order]).stdout)
    assert result["verdict"] == "unknown"
    assert "has not released Lease widgets" in result["message"]
    assert any("without a leader for up to 600 s" in note for note in result["notes"])
