"""An acceptance, the deployed version and a loss excuse only their own objects, and what fails is never shown as holding."""

import pytest

import kubeproof
from kubeproof.conformance.manifests.checking import check_applications
from kubeproof.conformance.manifests.reading.accepted import Acceptance
from kubeproof.conformance.manifests.reading.replacements import require_accepted
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import NotReplaced
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.workers.executor import WorkerLost
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.applications import MOUNTS_CLAIM, claim, decide
from tests.conformance.manifests.explanations.shops import HOST, budget, saved, service, workload
from tests.conformance.manifests.reading.test_changing import web


@pytest.fixture
def check(tmp_path):
    def run(objects, event="drain", **options):
        return kubeproof.manifests(saved(tmp_path, objects), events=[event], nodes=2, suggestions=False, **options)[0]

    return run


def make_stuck(name, namespace="default"):
    objects = [workload(name, 1), budget(name, minAvailable=1)]
    return [value | {"metadata": {"name": name, "namespace": namespace}} for value in objects]


def list_objects(result):
    return [[violation["object"] for violation in part] for part in (result.violations, result.accepted_violations)]


@pytest.mark.parametrize(
    ("difference", "verdict"),
    [
        ({}, "holds"),
        ({"object": "deployment/web-2"}, "violated"),
        ({"object": "statefulset/web"}, "violated"),
        ({"namespace": "other"}, "violated"),
        ({"event": "upgrade"}, "violated"),
        ({"property": "pods_placed"}, "violated"),
        ({"property": "left_out"}, "violated"),
    ],
)
def test_an_acceptance_must_fit(check, difference, verdict):
    entry = {"property": "drain_ends", "object": "deployment/web", "reason": "known"} | difference
    result = check([*make_stuck("web"), workload("web-2")], accept=[entry])
    assert result.verdict == verdict
    assert result.properties.get("drain_ends") != "holds"


@pytest.mark.parametrize(
    ("other", "title"), [(make_stuck("cart"), "Deployment cart"), (make_stuck("web", "b"), "Deployment b/web")]
)
def test_a_deployed_violation_excuses_no_other_object(check, tmp_path, other, title):
    deployed = saved(tmp_path, [*make_stuck("web"), other[0]], "old.yaml")
    result = check([*make_stuck("web"), *other], deployed=deployed, only_new=True)
    assert list_objects(result) == [[title], ["Deployment web"]]


def make_blocked(*mistakes):
    """Return a workload that a strict budget, a second budget or both keep from being drained."""
    first = budget(maxUnavailable=0 if "strict" in mistakes else 1)
    second = budget(maxUnavailable=1) | {"metadata": {"name": "other"}}
    return [workload(), first, second] if "several" in mistakes else [workload(), first]


@pytest.mark.parametrize(
    ("mistakes", "causes", "verdict"),
    [
        (["strict"], [], "holds"),
        (["strict", "several"], [], "violated"),
        (["strict"], ["strict_budget"], "holds"),
        (["several"], ["strict_budget"], "violated"),
        (["strict", "several"], ["strict_budget"], "violated"),
        (["strict", "several"], ["strict_budget", "several_budgets"], "holds"),
    ],
)
@pytest.mark.parametrize("is_annotated", [False, True])
def test_an_acceptance_covers_no_further_cause(check, mistakes, causes, verdict, is_annotated):
    objects = make_blocked(*mistakes)
    entries = [{"property": "drain_ends", "object": "deployment/web", "causes": causes, "reason": "known"}]
    if is_annotated:
        because = f" because {','.join(causes)}" if causes else ""
        objects[0]["metadata"]["annotations"] = {"kubeproof.io/accept": f"drain_ends on drain{because}: known"}
        entries = []
    result = check(objects, accept=entries)
    assert result.verdict == verdict
    assert any("several_budgets" in note for note in result.notes) == (verdict == "violated")


def test_the_offered_entry_names_its_causes(check, tmp_path):
    result = check(make_blocked("strict"), deployed=saved(tmp_path, make_blocked(), "old.yaml"), only_new=True)
    assert 'causes = ["strict_budget"]' in result.violations[0]["accept"]


def test_an_accepted_rejection_covers_no_other_field():
    ref = Ref("Job", "default", "migrate")

    def reject(field):
        error = NotReplaced("job.yaml", 1, "rejected")
        error.complaint = f"cannot replace the deployed version: {field}: Invalid value: field is immutable"
        return error

    cause = require_accepted(ref, reject("spec.template"), [Acceptance("objects_accepted", "known")]).cause
    entries = [Acceptance("objects_accepted", "known", causes=(cause,))]
    assert require_accepted(ref, reject("spec.template"), entries).cause == cause
    with pytest.raises(NotReplaced):
        require_accepted(ref, reject("spec.completions"), entries)


def test_a_forbidden_hazard_is_accepted_for_one_workload(check):
    entry = {"property": "no_pre_stop", "object": "deployment/web", "reason": "it drains its connections"}
    result = check([workload(), service(), workload("cart"), service("cart")], "install", forbid=["no_pre_stop"], accept=[entry])
    assert list_objects(result) == [["Deployment cart"], ["Deployment web"]]


@pytest.mark.parametrize(("replicas", "available"), [(1, None), (2, "holds")])
def test_available_does_not_hold_if_a_single_pod_can_be_down(check, replicas, available):
    result = check([workload(), service(), workload("cart", replicas, "StatefulSet"), service("cart")], "rollout")
    assert (result.verdict, result.properties.get("available")) == ("holds", available)


def test_an_invariant_is_not_taken_for_the_outage_of_a_single_pod(check):
    assert check([workload()], invariants={"single_replica": 'objects("pods").size() == 1'}).property == "single_replica"


@pytest.mark.parametrize(("cpu", "verdict"), [("1", "holds"), ("3", "violated")])
def test_a_tied_pod_must_have_fitted_on_its_node(check, cpu, verdict):
    container = {"name": "main", "image": "shop:1", "resources": {"requests": {"cpu": cpu}}}
    result = check([workload(replicas=1, nodeSelector={HOST: "nas"}, containers=[container])], node_size="cpu=2")
    assert result.verdict == verdict
    assert result.properties.get("pods_placed") != "holds"


class LosingExecutor:
    def map_unordered(self, work, tasks, _check):
        yield work(tasks[0])
        raise WorkerLost("a worker was killed")


@pytest.mark.parametrize(
    ("objects", "verdict"), [([workload("a"), *make_stuck("b")], "unknown"), ([*make_stuck("a"), workload("b")], "violated")]
)
def test_a_lost_worker_is_a_gap(tmp_path, objects, verdict):
    settings = Settings(files=[str(saved(tmp_path, objects))], events=["drain"], nodes=2)
    [result] = check_applications(settings, Limits(), executor=LosingExecutor(), suggest=False)
    assert (result.verdict, [gap.kind for gap in result.gaps]) == (verdict, [GapKind.FAILED_WORK])
    assert "holds" not in result.details.properties.values()


def accepting(property_, name):
    return {"property": property_, "object": name, "reason": "known"}


@pytest.mark.parametrize(
    ("names", "verdict"),
    [(["deployment/web"], "violated"), (["deployment/web", "deployment/cart"], "holds"), (["pdb/all"], "holds")],
)
def test_one_workload_accepts_nothing_for_the_others_of_its_budget(check, names, verdict):
    shared = budget("all", minAvailable=2)
    shared["spec"]["selector"] = {}
    objects = [b.workload(name, 1, strategy={"type": "Recreate"}) for name in ("web", "cart")]
    assert check([*objects, shared], "rollout", accept=[accepting("budget_kept", name) for name in names]).verdict == verdict


@pytest.mark.parametrize(("replicas", "further", "verdict"), [(1, [], "unknown"), (1, ["left_out"], "holds"), (3, [], "holds")])
def test_an_event_is_not_checked_for_an_accepted_workload_that_never_runs(check, replicas, further, verdict):
    value = b.workload("web", replicas, cpu=6) if replicas == 1 else b.workload("web", replicas, pod=b.apart("web"))
    entries = [accepting(name, "deployment/web") for name in ("pods_placed", *further)]
    assert check([value], accept=entries, node_size="cpu=4,memory=8Gi").verdict == verdict


@pytest.mark.parametrize(
    ("name", "verdict"), [("unmodelled", "violated"), ("withdrawn", "violated"), ("typo", "violated"), ("claims_kept", "holds")]
)
def test_the_acceptance_of_a_warning_excuses_no_fact(name, verdict):
    accepted = [Acceptance(name, "known", kind="Deployment", name="web")]
    result = decide([web()], [web(pod=MOUNTS_CLAIM), claim()], accepted=accepted)
    assert result.verdict == verdict, result.message
