"""An invariant holds in the failover search only if it is true of Kubernetes, whatever the search simplifies otherwise."""

from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.failover_search import result as of_result
from kubeproof.conformance.systems.kubernetes.failover_model.checks import limits
from kubeproof.conformance.systems.kubernetes.failover_model.checks.observer import update_template
from kubeproof.conformance.systems.kubernetes.failover_model.simplifications import (
    LIMITS,
    SIMPLIFICATIONS,
    explain_generated_names,
    explain_omission,
    explain_undecidable,
)
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from tests.conformance.failover_search.files import make_budget, make_workload, write_objects

WEB = make_workload("Deployment", "web", 1)
RUNNING = 'objects("pods").filter(p, !has(p.metadata.deletionTimestamp) && p.status.phase == "Running").size()'
ACTIVE = 'objects("pods").filter(p, !has(p.metadata.deletionTimestamp) && p.status.phase != "Succeeded").size()'
IS_READY = 'p.status.conditions.exists(c, c.type == "Ready" && c.status == "True")'


@pytest.fixture(autouse=True)
def _work_in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def explore(*objects, **options):
    defaults = {"jobs": 1, "fault": "none", "delays": 0}
    return kubeproof.explore("failover", write_objects(Path("app.yaml"), *objects), suggestions=False, **defaults | options)


def test_each_of_several_invariants_gets_its_own_verdict():
    false = {
        "no_lag": f'objects("deployments").all(d, d.status.availableReplicas <= {RUNNING})',
        "observed": 'objects("deployments").all(d, d.status.observedGeneration == d.metadata.generation)',
        "has_count": 'objects("replicasets").all(r, has(r.status.readyReplicas))',
        "never_failed": 'objects("pods").all(p, p.status.phase != "Failed")',
        "never_succeeded": 'objects("pods").all(p, p.status.phase != "Succeeded")',
        "ready_at_once": f'objects("pods").all(p, p.status.phase != "Running" || {IS_READY})',
        "old_pods": 'objects("pods").all(p, p.spec.containers[0].image == "web:1")',
        "old_template": 'objects("deployments").all(d, d.spec.template.spec.containers[0].image == "web:1")',
        "first_generation": 'objects("deployments").all(d, d.metadata.?generation.orValue(1) == 1)',
    }
    true = {
        "bounded": 'objects("deployments").all(d, d.status.availableReplicas <= 2)',
        "own_image": 'objects("pods").all(p, p.spec.containers[0].image.startsWith("web:"))',
        "own_name": 'objects("pods").all(p, p.metadata.name.startsWith("web-"))',
    }
    unknown = {"old_enough": 'objects("pods").all(p, p.metadata.creationTimestamp != "2026-01-01T00:00:01Z")'}
    found = explore(WEB, always=false | true | unknown)
    expected = dict.fromkeys(false, "violated") | dict.fromkeys(true, "holds") | dict.fromkeys(unknown, "unknown")
    assert {name: found.properties[name] for name in expected} == expected
    assert all(name in found.text for name in false)


def test_invented_names_can_only_be_compared_with_each_other():
    nodes = 'objects("pods").filter(p, has(p.spec.nodeName)).map(p, p.spec.nodeName)'
    unknown = {
        "node": 'objects("pods").all(p, p.spec.?nodeName.orValue("") != "worker-1")',
        "among_nodes": f'!("worker-1" in {nodes}.distinct())',
        "start_of_node": 'objects("nodes").all(n, n.metadata.name.startsWith("worker"))',
        "hash": 'objects("pods").all(p, p.metadata.labels["pod-template-hash"] != "7c5ddbdf54")',
        "pod": 'objects("pods").all(p, p.metadata.name != "web-7c5ddbdf54-x2x4q")',
        "owner": 'objects("pods").all(p, p.metadata.ownerReferences.all(o, o.name != "web-7c5ddbdf54"))',
        "end_of_pod": 'objects("pods").all(p, !p.metadata.name.endsWith("-0"))',
        "conditions": 'objects("nodes").all(n, n.status.conditions.all(c, c.status == "True"))',
        "only_ready": 'objects("nodes").all(n, n.status.conditions.all(c, c.type == "Ready"))',
    }
    true = {
        "ready_nodes": f'objects("nodes").all(p, {IS_READY})',
        "known_nodes": f'{nodes}.all(name, name != "" && objects("nodes").exists(n, n.metadata.name == name))',
        "start_of_owner": 'objects("pods").all(p, p.metadata.ownerReferences.all(o, o.name.startsWith("web-")))',
        "other_pod": 'objects("pods").all(p, p.metadata.name != "db-0")',
    }
    found = explore(WEB, always=unknown | true)
    expected = dict.fromkeys(unknown, "unknown") | dict.fromkeys(true, "holds")
    assert {name: found.properties[name] for name in expected} == expected


@pytest.mark.parametrize(
    ("test", "undecided"),
    [
        ('p.metadata.ownerReferences[0].name != "web-29"', {"Deployment", "CronJob"}),
        ('!p.metadata.ownerReferences[0].name.endsWith("9")', {"Deployment", "CronJob"}),
        ('p.metadata.generateName != "web-29-"', {"Deployment", "CronJob"}),
        ('p.metadata.ownerReferences[0].name != p.metadata.labels.app + "-29"', {"Deployment", "CronJob"}),
        ('p.metadata.labels["batch.kubernetes.io/job-name"] != "web-29"', {"CronJob"}),
        ('p.metadata.name != "web" + "-29"', {"Deployment", "CronJob", "Job"}),
        ('p.metadata.ownerReferences[0].name != "db"', set()),
        ('p.metadata.name.startsWith(p.metadata.ownerReferences[0].name + "-")', set()),
    ],
)
def test_the_name_of_an_owner_is_invented_if_another_workload_generates_it(test, undecided):
    invariant = Invariant("rule", f'objects("pods").all(p, {test})').resolve()
    kinds = ("Deployment", "CronJob", "Job", "StatefulSet")
    assert {kind for kind in kinds if explain_generated_names(invariant, kind, "web")} == undecided


@pytest.mark.parametrize(("kind", "explain"), [("nodes", explain_undecidable), ("pods", explain_omission)])
@pytest.mark.parametrize(
    ("test", "is_decided"),
    [
        ('LIST.exists(c, c.status == "True" && "Ready" == c.type)', True),
        ('LIST.all(c, c.type != "Ready" || c.status == "True")', True),
        ('LIST.all(c, !(c.type == "Ready" && c.status == "False"))', True),
        ('LIST.exists_one(c, c.type == "Ready")', True),
        ('LIST.filter(c, c.type == "Ready")[0].status == "True"', True),
        ('LIST.exists(c, c.type == "Ready") && LIST.size() < 6', False),
        ('LIST[0].type == "Ready"', False),
        ('LIST.all(c, c.type == "Ready")', False),
        ('!LIST.exists(c, c.type != "Ready")', False),
        ('LIST.exists(c, c.type == "Ready" || c.status == "False")', False),
        ('LIST.exists(i, c, c.type == "Ready" && i == 0)', False),
        ('LIST.map(c, c.type) == ["Ready"]', False),
        ('LIST.exists(c, c.type == "Ready" && LIST.all(d, c.type != "Ready" || d.status == "True"))', False),
    ],
)
def test_an_invariant_can_hold_only_if_it_chooses_conditions_by_their_type(kind, explain, test, is_decided):
    expression = f'objects("{kind}").all(each, {test.replace("LIST", "each.status.conditions")})'
    assert (not explain(Invariant("rule", expression).resolve())) == is_decided


def test_the_pods_of_a_stateful_set_have_their_real_names():
    named = {"named": 'objects("pods").all(p, p.metadata.name == "db-0" && p.spec.subdomain == "peers")'}
    assert explore(make_workload("StatefulSet", "db", 1, serviceName="peers"), always=named).holds


def test_an_invariant_about_the_order_of_pods_can_be_violated_but_never_holds():
    always = {app: f'objects("pods").size() == 0 || objects("pods")[0].metadata.labels.app == "{app}"' for app in ("web", "db")}
    found = explore(WEB, always=always)
    assert [found.properties[name] for name in always] == ["unknown", "violated"]


def test_an_invariant_about_grace_periods_can_be_violated_but_never_holds():
    web = make_workload("Deployment", "web", 1)
    web["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 45
    always = {
        f"not_{seconds}": f'objects("pods").all(p, p.metadata.?deletionGracePeriodSeconds.orValue(1) != {seconds})'
        for seconds in (45, 30, 0)
    }
    found = explore(web, always=always)
    assert [found.properties[name] for name in always] == ["violated", "unknown", "unknown"]
    assert "no violation of not_45" not in found.text


@pytest.mark.parametrize(
    ("kind", "setting", "expression"),
    [
        ("Deployment", {"revisionHistoryLimit": 0}, 'objects("replicasets").size() == 2'),
        ("StatefulSet", {"ordinals": {"start": 5}}, 'objects("pods").all(p, p.metadata.name != "web-5")'),
        ("Job", {"activeDeadlineSeconds": 1}, 'objects("jobs").all(j, j.status.succeeded == 1)'),
    ],
)
def test_a_setting_that_the_search_ignores_decides_no_invariant(kind, setting, expression):
    found = explore(make_workload(kind, "web", 1, **setting), deletions=0, eventually={"mine": expression})
    assert found.properties["mine"] == "unknown"
    assert next(iter(setting)) in found.text


def test_a_converged_state_has_the_status_of_its_pods():
    agrees = {"agrees": f'objects("deployments").all(d, d.status.readyReplicas == {RUNNING})'}
    assert explore(WEB, eventually=agrees).holds
    assert explore(WEB, eventually={"empty": 'objects("deployments").all(d, d.status.readyReplicas == 0)'}).property == "empty"


def test_a_job_keeps_its_completions_and_its_counted_pods():
    job = make_workload("Job", "batch", parallelism=1, completions=3)
    found = explore(job, deletions=0, always={"two": 'objects("pods").size() <= 2', "three": 'objects("pods").size() <= 3'})
    assert (found.properties["two"], found.properties["three"]) == ("violated", "holds")


def test_the_details_of_pods_keep_no_job_from_recovering():
    job = make_workload("Job", "batch", parallelism=1, completions=1)
    scheduled = 'objects("pods").all(p, !has(p.status.podIP) || has(p.spec.nodeName))'
    assert explore(job, fault="apiserver", delays=1, deletions=0, always={"scheduled": scheduled}).holds


@pytest.mark.parametrize("fault", ["partition", "apiserver"])
def test_both_creations_of_a_batch_can_be_late(fault):
    """Kubernetes 1.34.3 makes five pods in this way."""
    job = make_workload("Job", "batch", parallelism=3, completions=3)
    found = explore(job, fault=fault, delays=1, deletions=0, always={"few": f"{ACTIVE} <= 4"})
    assert found.property == "few"
    assert kubeproof.replay(found.counterexample).holds


def test_a_rollout_changes_the_status_of_its_budget():
    healthy = {"healthy": 'objects("poddisruptionbudgets").all(b, b.status.currentHealthy <= 2)'}
    objects = make_workload("Deployment", "web", 2), make_budget("web", minAvailable=1)
    assert explore(*objects, workload="rollout", always=healthy).property == "healthy"


def test_a_creation_checks_an_option_only_if_it_is_selected():
    served = {"served": f"{RUNNING} >= 1"}
    assert explore(WEB, always=served).holds
    assert explore(WEB, always=served, workload="creation").property == "served"


def test_ready_pods_are_not_taken_for_available_ones():
    same = {"same": 'objects("deployments").all(d, d.status.readyReplicas == d.status.availableReplicas)'}
    found = explore(make_workload("Deployment", "web", 1, minReadySeconds=10), always=same)
    assert (found.properties["same"], found.properties["bound_once"]) == ("unknown", "holds")
    assert "minReadySeconds" in found.text


def test_an_invariant_that_makes_a_search_too_large_leaves_the_guarantees_decided(monkeypatch):
    monkeypatch.setattr(of_result, "STATES_MAX", 20)
    found = explore(WEB, always={"few": 'objects("pods").filter(p, has(p.status.podIP)).size() < 9'})
    assert (found.verdict, found.properties["few"], found.properties["bound_once"]) == ("unknown", "unknown", "holds")


def test_a_result_names_only_the_limits_that_have_applied():
    few = {"few": 'objects("pods").size() < 9'}
    assert "one_stale_sync" not in explore(WEB, always=few).text
    found = explore(WEB, always=few, delays=1)
    assert "one_stale_sync" in found.text
    assert "lost_nodes" not in found.text
    assert "the workload can recover (unless an eviction is given up" in found.text
    assert "one_stale_sync" in explore(WEB, forbid=["two_leaders"], delays=1).text


def test_each_simplification_is_declared_once():
    assert len({simplification.name for simplification in SIMPLIFICATIONS}) == len(SIMPLIFICATIONS)
    assert limits.APPLIES.keys() <= {limit.name for limit in LIMITS}


@pytest.mark.parametrize(
    ("old", "new"),
    [("web:1.9-alpine", "web:1.10-alpine"), ("host:5000/web", "host:5000/web:2"), ("web:latest", "web:latest-2")],
)
def test_a_rollout_takes_the_next_version_of_an_image(old, new):
    assert update_template({"spec": {"containers": [{"image": old}]}})["spec"]["containers"] == [{"image": new}]
