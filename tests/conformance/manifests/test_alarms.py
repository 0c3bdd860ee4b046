"""A rule gets the verdict of a real cluster, and a violation says whether it needs a slow component."""

import json
from dataclasses import replace

import pytest
import yaml

from kubeproof.conformance.manifests.explanations.narratives import describe_delays
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.results.conclusions import _drop_repeated
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.static import assess
from tests.commands import run
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.test_simplifications import DELETED, JOB, MAIN, READY, STS, D, count, decide, make_problem

CHECK = ("manifests", "db.yaml", "--event", "rollout+drain", "--release", "1.34", "--no-suggestions", "--jobs", "1")
PROBE = {"readinessProbe": {"tcpSocket": {"port": 80}}}
PROXY = MAIN | PROBE | {"name": "proxy"}
SERVING = count(f"!{DELETED} && {READY}")
DISRUPTED = {"onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}


def make_job(pod=(), **spec):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [MAIN], "restartPolicy": "Never", **dict(pod)}}
    return b.namespaced("Job", "web", template=template, **spec)


def on_exit(*codes, **fields):
    return {"onExitCodes": {"operator": "In", "values": [*codes], **fields}}


@pytest.mark.parametrize(
    ("action", "cause", "retries", "verdict"),
    [
        ("FailJob", DISRUPTED, 6, "violated"),
        ("Ignore", DISRUPTED, 0, "holds"),
        ("FailJob", on_exit(143), 6, "violated"),
        ("Ignore", on_exit(137, 143), 0, "holds"),
    ],
)
def test_a_failure_policy_decides_whether_a_drain_fails_a_job(action, cause, retries, verdict):
    job = make_job(backoffLimit=retries, podFailurePolicy={"rules": [{"action": action, **cause}]})
    problem = make_problem([job], f'!{JOB}.status.conditions.exists(c, c.type == "Failed")')
    assert decide(problem, "drain").properties["rule0"] == verdict


@pytest.mark.long
@pytest.mark.parametrize(
    ("pod", "field"),
    [
        ({"containers": [MAIN | PROBE, PROXY]}, "containerStatuses"),
        ({"initContainers": [PROXY | {"restartPolicy": "Always"}]}, "initContainerStatuses"),
    ],
)
def test_a_sidecar_is_ready_in_a_ready_pod_but_may_follow_the_main_container(pod, field):
    proxy = f'p.status.?{field}.orValue([]).exists(c, c.name == "proxy" && c.ready)'
    main = 'p.status.?containerStatuses.orValue([]).exists(c, c.name == "main" && c.ready)'
    rules = [f'objects("pods").filter(p, {condition}).all(p, {proxy})' for condition in (READY, main)]
    verdicts = decide(make_problem([b.workload("web", 1, pod=pod)], *rules), "rollout").properties
    assert [verdicts["rule0"], verdicts["rule1"]] == ["holds", "violated"]


@pytest.mark.parametrize(("event", "verdict"), [("rollout", "holds"), ("rollout+failover", "violated")])
def test_only_a_lost_leader_omits_the_status_of_a_sync(event, verdict):
    known = f"[{STS}.status.currentRevision, {STS}.status.updateRevision]"
    rule = f'objects("pods").all(p, p.metadata.labels["controller-revision-hash"] in {known})'
    assert decide(make_problem([b.workload("web", 1, "StatefulSet")], rule), event).properties["rule0"] == verdict


@pytest.mark.parametrize(
    ("rule", "is_searched"),
    [
        (f'{D}.metadata.?annotations.orValue({{}}).all(k, v, v != "2")', True),
        (f'{D}.metadata.?labels[?"status"].orValue("") != "generation"', False),
    ],
)
def test_the_reads_of_a_rule_decide_whether_it_needs_a_search(rule, is_searched):
    assessment = assess([Invariant("rule", rule).resolve()], [], [b.workload("web", 1)], [], ["rollout"])
    assert bool(assessment.searched) == is_searched


@pytest.mark.parametrize(
    ("rule", "slow"),
    [
        (f"{SERVING} <= 2", []),
        (f"{SERVING} <= 3", ["replicaset-controller"]),
        (f"{D}.status.readyReplicas >= {SERVING}", []),
    ],
)
def test_a_violation_has_an_ordinary_order_or_names_the_slow_component(rule, slow):
    (example,) = decide(make_problem([b.workload("web", 2, strategy=b.rolling(1, 0))], rule), "rollout").counterexamples
    assert [overtaking.component for overtaking in example.overtakings] == slow
    assert example.needs_delay == bool(slow)


def tell_delays(objects, rule, event):
    example = decide(make_problem(objects, rule), event).counterexamples[0]
    return "\n".join(describe_delays(example))


@pytest.mark.long
@pytest.mark.parametrize(
    ("parallelism", "uncounted", "needs_failure"), [(1, 1, False), (1, 2, True), (2, 3, False), (2, 4, True)]
)
def test_a_job_counts_its_pods_before_its_next_sync_unless_a_request_fails(parallelism, uncounted, needs_failure):
    # A sync replaces the pods that have succeeded, and then counts them. So at most twice the parallelism is uncounted.
    job = make_job(completions=2 * parallelism + 1, parallelism=parallelism)
    rule = f'objects("pods").size() <= {JOB}.status.?succeeded.orValue(0) + {uncounted}'
    text = tell_delays([job, b.workload("idle", 0)], rule, "rollout")
    assert (
        text.startswith("these steps need a failed request: a status write of the Job controller") if needs_failure else not text
    )


@pytest.mark.long
def test_a_replica_set_reports_a_generation_before_it_acts_on_the_next_unless_a_request_fails():
    # A third pod exists only after a scale-up, and one is deleted only after the scale-down that follows.
    has_scaled_twice = f'objects("pods").size() == 3 && {count(DELETED)} > 0'
    rule = f'objects("replicasets").all(r, r.status.observedGeneration > 1 || !({has_scaled_twice}))'
    text = tell_delays([b.workload("web", 2), b.autoscaler("web", 2, 3)], rule, "scale")
    assert text.startswith("these steps need a failed request: a status write of the ReplicaSet controller")
    assert "if_slow = true" in text


@pytest.mark.long
def test_a_lost_status_write_of_a_deployment_is_named_as_a_conflict():
    rule = f'{D}.status.observedGeneration == {D}.metadata.generation || objects("replicasets").all(r, r.spec.replicas > 0)'
    text = tell_delays([b.workload("web", 1, strategy=b.rolling(1, 0))], rule, "rollout")
    assert "a status write of the Deployment controller fails with a conflict" in text
    assert "a failed request" not in text


@pytest.mark.long
def test_a_violation_needs_a_delay_only_if_it_does_from_every_start():
    (proven,) = decide(Problem(tuple(make_quorum("OrderedReady"))), "rollout+drain").counterexamples
    doubtful = replace(proven, needs_delay=False)
    for examples in ([proven, doubtful], [doubtful, proven]):
        assert [example.needs_delay for example in _drop_repeated(examples)] == [False]


def make_quorum(policy):
    return [*b.nodes(2, 2), b.workload("db", 2, "StatefulSet", podManagementPolicy=policy), b.budget("db", minAvailable=1)]


def test_an_eviction_can_overtake_the_status_of_its_budget():
    (example,) = decide(Problem(tuple(make_quorum("OrderedReady"))), "rollout+drain").counterexamples
    assert example.violation.property == "budget_kept"
    assert example.needs_delay
    assert example.overtakings == (("disruption-controller", len(example.steps) - 1, False),)


@pytest.mark.long
@pytest.mark.parametrize(("policy", "code"), [("OrderedReady", 0), ("Parallel", 1)])
@pytest.mark.parametrize("is_annotated", [False, True])
def test_accepting_delays_accepts_no_ordinary_order(policy, code, is_annotated, tmp_path):
    objects = make_quorum(policy)
    if is_annotated:
        objects[-1]["metadata"]["annotations"] = {"kubeproof.io/accept": "budget_kept on rollout+drain if slow: rare"}
    else:
        (tmp_path / "kubeproof.toml").write_text('accept = [{ property = "budget_kept", if_slow = true, reason = "rare" }]')
    (tmp_path / "db.yaml").write_text(yaml.safe_dump_all(objects))
    assert run(CHECK, tmp_path).returncode == code


@pytest.mark.long
def test_a_race_is_explained_and_replayed(tmp_path):
    (tmp_path / "db.yaml").write_text(yaml.safe_dump_all(make_quorum("OrderedReady")))
    (violation,) = json.loads(run([*CHECK, "--json", "--out", "runs"], tmp_path).stdout)["violations"]
    assert violation["slow_components"] == ["disruption-controller"]
    assert "the disruption controller must be slow or fail" in violation["brief"]["why"][0]
    assert run(["replay", violation["counterexample"]], tmp_path).stdout.startswith("REPRODUCED")


@pytest.mark.long
@pytest.mark.parametrize(("surge", "code"), [(1, 0), (2, 1)])
def test_an_old_violation_that_needs_a_delay_excuses_no_ordinary_one(surge, code, tmp_path):
    for name, image, own_surge in (("old", "example:1", 1), ("new", "example:2", surge)):
        workload = b.workload("web", 2, pod={"containers": [MAIN | {"image": image}]}, strategy=b.rolling(own_surge, 0))
        (tmp_path / f"{name}.yaml").write_text(yaml.safe_dump(workload))
    options = ["--only-new", "--event", "rollout", "--always", f"few={SERVING} <= 3", "--no-suggestions", "--jobs", "1"]
    assert run(["manifests", "new.yaml", "--from", "old.yaml", *options], tmp_path).returncode == code


@pytest.mark.parametrize(
    ("rule", "verdict"),
    [
        ("object.status.readyReplicas <= 1 && (has(object.status.readyReplicas) || true)", "holds"),
        ("has(object.status.readyReplicas) == (object.status.readyReplicas > 0)", "holds"),
        ("has(object.status.readyReplicas) && object.status.readyReplicas >= 0", "violated"),
        ('object.status["readyReplicas"] == object.status.?readyReplicas.orValue(0)', "holds"),
    ],
)
def test_a_count_of_zero_is_absent_and_can_be_read(rule, verdict):
    invariant = Invariant("rule", rule, resources=("statefulsets",)).resolve()
    problem = Problem((*b.nodes(1), b.workload("web", 1, "StatefulSet")), invariants=(invariant,))
    assert decide(problem, "rollout").properties["rule"] == verdict


HAS_PROXY = 'p.status.?initContainerStatuses.orValue([]).exists(c, c.name == "proxy" && c.ready)'


@pytest.mark.long
@pytest.mark.parametrize(
    ("rule", "verdict"),
    [
        (f"pods.filter(p, !{DELETED} && {HAS_PROXY}).size() >= 1", "holds"),
        (f"object.spec.replicas <= 2 * {count(HAS_PROXY)}", "holds"),
        (f"pods.exists(p, {HAS_PROXY})", "holds"),
        (f"{count(HAS_PROXY)} >= 2", "violated"),
        (f"{count(HAS_PROXY)} <= 2", "unknown"),
    ],
)
def test_the_ready_pods_prove_a_lower_bound_on_ready_sidecars(rule, verdict):
    workload = b.workload("web", 2, "StatefulSet", pod={"initContainers": [PROXY | {"restartPolicy": "Always"}]})
    invariant = Invariant("rule", rule, resources=("statefulsets",)).resolve()
    assert decide(Problem((*b.nodes(1), workload), invariants=(invariant,)), "rollout").properties["rule"] == verdict


@pytest.mark.long
def test_a_lower_bound_that_needs_unready_pods_stays_unknown():
    workload = b.workload("web", 1, pod={"initContainers": [PROXY | {"restartPolicy": "Always"}]})
    problem = make_problem([workload], f'objects("pods").exists(p, {HAS_PROXY} || {DELETED})')
    assert decide(problem, "node_loss").properties["rule0"] == "unknown"
