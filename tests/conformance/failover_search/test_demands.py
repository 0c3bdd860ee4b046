"""What a user names for a search of files is checked, or the search does not pass."""

import pytest

from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input
from kubeproof.conformance.failover_search.hazards import OF_ANY_CLUSTER, list_hazards
from kubeproof.conformance.failover_search.result import Expectations, read_plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.scenario import list_stated, load
from tests.conformance.failover_search.files import describe_plane, keep_apart, make_budget, make_workload, write_objects

SMALL = ("fault=none", "delays=0", "replicas=1")
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
WEB = make_workload("Deployment", "web", 1)
JOB = make_workload("Job", "task")
PINNED = make_workload("StatefulSet", "db", 2, keep_apart("db"), podManagementPolicy="Parallel", volumeClaimTemplates=[CLAIM])
WEBHOOK = {
    "apiVersion": "admissionregistration.k8s.io/v1",
    "kind": "ValidatingWebhookConfiguration",
    "metadata": {"name": "policy"},
    "webhooks": [
        {
            "name": "policy.example.com",
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
            "clientConfig": {"url": "https://policy.example.com"},
            "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
        }
    ],
}


def make_sized(name, cpu="1", **container):
    main = {"name": "main", "image": name, "resources": {"requests": {"cpu": cpu}}, **container}
    return make_workload("Deployment", name, 2, {"containers": [main]})


def share_label(workload):
    """Return a workload whose pods are labelled `app: db`, but which selects only its own."""
    name = workload["metadata"]["name"]
    workload["spec"]["selector"] = {"matchLabels": {"role": name}}
    workload["spec"]["template"]["metadata"]["labels"] = {"app": "db", "role": name}
    return workload


def write(folder, objects, description):
    files = [write_objects(folder / "app.yaml", *objects)] if objects else []
    return files if description is None else [*files, describe_plane(folder, **description)]


def plan(folder, objects, *settings, description=None):
    scenario = load("failover", settings, files=write(folder, objects, description))
    return read_plan("failover", scenario, list_stated("failover", settings), Expectations(), Limits())[1]


def search(folder, objects, *settings, forbid=(), always=(), description=None):
    inputs = UserInputs(write(folder, objects, description), always)
    return explore_input("failover", [*SMALL, *settings], inputs, Limits(), How(forbids=tuple(forbid)))


PORT = {"ports": [{"containerPort": 80, "hostPort": 80}]}
OMITTING = {
    "claims": ([PINNED], {"pinned_pod", "stranded_pod"}),
    "avoiding": ([make_workload("Deployment", "db", 1, keep_apart("web")), WEB], {"broken_anti_affinity", "stranded_pod"}),
    "avoided": ([WEB, make_workload("Deployment", "db", 1, keep_apart("web"))], {"broken_anti_affinity", "stranded_pod"}),
    "one label": (
        [share_label(make_workload("Deployment", name, 1, keep_apart("db"))) for name in ("primary", "standby")],
        {"broken_anti_affinity", "stranded_pod"},
    ),
    "daemons": ([make_workload("DaemonSet", "agent", pod=keep_apart("agent"))], {"broken_anti_affinity"}),
    "port": ([make_sized("a", **PORT), make_sized("b", **PORT)], {"overcommitted_node", "stranded_pod"}),
    "gates": ([make_workload("Deployment", "web", 1, {"readinessGates": [{"conditionType": "a.b/c"}]})], {"stranded_pod"}),
    "webhook": ([WEB, WEBHOOK], {"stranded_pod"}),
}


@pytest.mark.parametrize(("objects", "hidden"), OMITTING.values(), ids=OMITTING)
def test_an_omission_hides_recovery_and_the_hazards_that_it_could_cause(tmp_path, objects, hidden):
    planned = plan(tmp_path, objects, f"workload={objects[0]['metadata']['name']}")
    assert {name for name, texts in planned.hiding.items() if texts} == hidden
    assert all("no_lost_pod" in each.scenarios[0].model().not_guaranteed for each in planned.searches)


@pytest.mark.parametrize(
    ("objects", "hidden"),
    [
        (
            [WEB, JOB, make_sized("a"), make_sized("b", "4"), PINNED | {"spec": PINNED["spec"] | {"volumeClaimTemplates": []}}],
            set(),
        ),
        ([make_workload("Job", "task", ttlSecondsAfterFinished=9)], {"repeated_work"}),
        ([make_workload("Job", "task", activeDeadlineSeconds=9)], {"repeated_work", "more_pods", "miscounted_job"}),
        ([*[share_label(make_sized(name)) for name in "ab"], make_budget("db", minAvailable=3)], {"exceeded_budget"}),
    ],
)
def test_other_workloads_keep_their_recovery(tmp_path, objects, hidden):
    planned = plan(tmp_path, objects)
    assert {name for name, texts in planned.hiding.items() if texts} == hidden
    assert not any("no_lost_pod" in each.scenarios[0].given.get("unchecked", ()) for each in planned.searches)


@pytest.mark.parametrize(("cpu", "is_crowded"), [("1", True), ("200m", False)])
def test_workloads_that_fill_the_nodes_only_together_hide_an_overcommitment(tmp_path, cpu, is_crowded):
    planned = plan(tmp_path, [make_sized(name, cpu) for name in "abc"], description={"node-size": "cpu=4,memory=16Gi"})
    assert ("overcommitted_node" in planned.hiding) == is_crowded


def test_a_workload_has_each_hazard_that_its_models_look_for(tmp_path):
    deleting = {"volumeClaimTemplates": [CLAIM], "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}
    others = [make_workload("StatefulSet", "log", 2, **deleting), make_workload("CronJob", "nightly", concurrencyPolicy="Forbid")]
    objects = [make_sized("a", **PORT), make_budget("a", minAvailable=1), JOB, PINNED, *others]
    for each in plan(tmp_path, objects, "fault=node_loss").searches:
        looked_for = {hazard.id for hazard in each.scenarios[0].model().observable}
        assert looked_for <= {*OF_ANY_CLUSTER, *list_hazards(each.owner)}, each.title


def test_claims_keep_recovery_and_a_pinned_pod_from_passing(tmp_path):
    result = search(tmp_path, [PINNED], "workload=rollout", forbid=["pinned_pod"])
    assert (result.verdict, result.details.properties["pinned_pod"]) == ("unknown", "unknown")
    assert "volumes of StatefulSet db; so no search of these files can rule out the forbidden hazard pinned_pod" in result.message
    assert "volumes of StatefulSet db" in result.details.not_judged["no_lost_pod"]
    assert any("pinned_pod" in text for text in result.details.not_modelled)


@pytest.mark.parametrize(
    ("objects", "hazard", "fix"),
    [
        ([WEB, JOB], "repeated_work", "select all searches of Job"),
        ([WEB], "lost_write", "fault=restore"),
        ([WEB], "outage", "fault=machine_loss"),
        ([WEB], "stranded_pod", "fault=node_loss"),
        ([WEB], "deleted_orphan", "workload=orphan-deletion"),
    ],
)
def test_a_forbidden_hazard_that_no_search_looks_for_is_unknown(tmp_path, objects, hazard, fix):
    result = search(tmp_path, objects, "workload=web", forbid=[hazard])
    assert (result.verdict, [demand.name for demand in result.unmet]) == ("unknown", [hazard])
    assert fix in result.message


@pytest.mark.parametrize("hazard", ["broken_anti_affinity", "duplicate_pod", "pinned_pod", "stranded_pod"])
def test_a_built_in_workload_does_not_rule_out_the_hazards_of_the_users(tmp_path, hazard):
    result = search(tmp_path, [], forbid=[hazard], description={})
    assert (result.verdict, [demand.name for demand in result.unmet]) == ("unknown", [hazard])
    assert "give and select a workload" in result.message


def test_a_forbidden_hazard_that_no_workload_can_have_passes(tmp_path):
    guards = ["repeated_work", "pinned_pod", "duplicate_pod", "broken_anti_affinity", "exceeded_budget", "election_stalled"]
    assert search(tmp_path, [WEB], forbid=guards).verdict == "holds"


@pytest.mark.parametrize(
    ("objects", "expression", "verdict"),
    [
        ([WEB], 'objects("pods").size() <= 9', "holds"),
        ([WEB], 'objects("deployments").all(d, d.spec.replicas == 1)', "holds"),
        ([WEB], 'objects("statefulsets").all(s, s.spec.replicas == 9)', "unknown"),
        ([WEB], 'objects("persistentvolumeclaims").all(c, false)', "unknown"),
        ([WEB, JOB], 'objects("jobs").all(j, j.?status.?succeeded.orValue(0) < 1)', "unknown"),
    ],
)
def test_an_invariant_needs_a_search_with_an_object_that_it_reads(tmp_path, objects, expression, verdict):
    result = search(tmp_path, objects, "workload=web", always=[f"rule={expression}"])
    assert result.verdict == verdict
    assert (result.details.properties.get("rule") == "holds") == (verdict == "holds")


@pytest.mark.parametrize(("most", "verdict"), [(9, "holds"), (0, "violated")])
def test_a_selected_creation_checks_the_invariants_of_a_description(tmp_path, most, verdict):
    description = {"always": {"few": f'objects("pods").size() <= {most}'}}
    assert search(tmp_path, [WEB], "workload=creation", description=description).details.properties["few"] == verdict


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ({"require": {"api-writes": "1s"}}, "(limit: 1 s)"),
        ({"require": {"api-write": "1s"}}, "api-write"),
        ({"require": {"api-writes": "1s"}, "failures": ["node_loss"]}, "tests the limit api-writes"),
        ({"failures": ["zone_loss"]}, "`failures`"),
        ({"stories": {"two": [{"lose": ["cp-1", "cp-2"]}]}}, "`stories`"),
        ({"procedures": {"shrink": [{"stop": ["cp-1", "cp-2"]}]}}, "`procedures`"),
        ({"require": {"api-writes": "5m"}, "failures": ["machine_loss"]}, ""),
        ({"failures": ["zone_loss"], "accept": ["lose zone a"]}, ""),
    ],
)
def test_a_search_passes_only_if_the_limits_and_failures_of_its_description_do(tmp_path, keys, said):
    result = search(tmp_path, [], description=keys)
    assert result.verdict == ("unknown" if said else "holds")
    assert said in result.message


@pytest.mark.parametrize(
    "settings",
    [
        "workload=job scalings=1",
        "fault=none faults=2",
        "masters=1 fault=pause",
        "delays=0 lag=3",
        "fixes=adopts_existing_jobs",
        "workload=job fixes=retries_stale_claims",
        "feature_gates=StaleControllerConsistencyJob=false",
    ],
)
def test_a_refused_setting_changes_no_state(settings):
    *others, idle = ["deletions=0", *settings.split()]
    with pytest.raises(InvalidInput, match=f"{idle} would change nothing"):
        explore_input("failover", [*others, idle], UserInputs(), Limits(), How())
    if idle == "fault=pause":
        others.append("fault=none")
    counts = [explore("failover", own, Limits(), How(lists_hazards=False)).details.distinct for own in (others, [*others, idle])]
    assert counts[0] == counts[1]


@pytest.mark.parametrize(("objects", "setting"), [([JOB], "scalings=1"), ([WEB], "when_scaled=Retain"), ([WEB], "fixes=regrant")])
def test_a_setting_that_no_workload_of_the_files_can_use_is_refused(tmp_path, objects, setting):
    with pytest.raises(InvalidInput, match=f"{setting} would change nothing"):
        search(tmp_path, objects, setting)
