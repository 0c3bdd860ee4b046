"""No invariant holds because of a simplification: its search does without that, or it is unknown and says why."""

from collections.abc import Sequence
from itertools import combinations

import pytest

from kubeproof.conformance.manifests import simplifications as declared
from kubeproof.conformance.manifests.explanations.narratives import narrate_step
from kubeproof.conformance.manifests.model.cluster.images import advance_image
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Outcome
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search.counterexamples import walk
from kubeproof.conformance.manifests.search.deciding import SEPARATE_MAX
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.static import assess
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver import schema
from kubeproof.impl.apiserver.registry.kinds import KINDS
from tests.conformance.manifests import builders as b
from tests.conformance.manifests import mechanisms as m

READY = 'p.status.?conditions.orValue([]).exists(c, c.type == "Ready" && c.status == "True")'
DELETED = "has(p.metadata.deletionTimestamp)"
D, RS, STS, DS, JOB, PDB = [f'objects("{kind}")[0]' for kind in ("deploy", "rs", "sts", "ds", "jobs", "pdb")]
MAIN = {"name": "main", "image": "example:1", "env": [{"name": "LEVEL", "value": "1"}]}
WEB = b.workload("web", 2, pod={"containers": [MAIN]})
PROBED = b.workload("web", 1, pod={"containers": [MAIN | {"readinessProbe": {"tcpSocket": {"port": 80}}}]})
GATED = b.workload("web", 1, pod={"readinessGates": [{"conditionType": "example.com/registered"}]})
DB = b.workload("web", 2, "StatefulSet")
AGENT = b.workload("web", 1, "DaemonSet")
BATCH = b.namespaced("Job", "web", template={"spec": {"containers": [MAIN], "restartPolicy": "Never"}})
BUDGET = b.budget("web", maxUnavailable=1)
SCRATCH = {"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": b.claim_template("standard")["spec"]}}}


def count(condition: str) -> str:
    return f'objects("pods").filter(p, {condition}).size()'


def make_problem(objects: Sequence[Json], *expressions: str, is_eventual: bool = False) -> Problem:
    invariants = [Invariant(f"rule{number}", text, is_eventual).resolve() for number, text in enumerate(expressions)]
    return Problem((*b.nodes(2, 2), *objects), invariants=tuple(invariants))


def decide(problem: Problem, event: str, **options) -> Outcome:
    """Return the outcome of an event, whose counterexamples all replay."""
    (outcome,) = explore(problem, [event], **options).outcomes
    for each in outcome.counterexamples:
        keys = [step.key for step in each.steps]
        assert walk(problem, event, each.group, keys, each.violation.property, each.subject, detail=each.detail)
    return outcome


# Each false invariant has a true neighbour, so that the search is neither too small nor too large.
PAIRS = {
    "a status lags": (
        [WEB],
        "rollout",
        f"{D}.status.availableReplicas <= {count(f'!{DELETED} && {READY}')}",
        f"{D}.status.availableReplicas >= 2",
    ),
    "a ReplicaSet has ready replicas": (
        [WEB],
        "rollout",
        f"{RS}.status.readyReplicas == 0",
        'objects("rs").all(r, r.status.readyReplicas <= r.status.replicas)',
    ),
    "an empty counter is absent": ([WEB], "rollout", f"has({RS}.status.readyReplicas)", f"has({D}.status.readyReplicas)"),
    "a generation is observed later": (
        [WEB],
        "rollout",
        f"{D}.status.observedGeneration == {D}.metadata.generation",
        f"{D}.status.observedGeneration <= {D}.metadata.generation",
    ),
    "a deadline may pass": (
        [WEB],
        "rollout",
        f'{D}.status.conditions.all(c, c.status == "True")',
        f'{D}.status.conditions.exists(c, c.type == "Available" && c.status == "True")',
    ),
    "a deleted pod ends": (
        [WEB],
        "rollout",
        count("p.status.phase == 'Failed'") + " == 0",
        count(f"p.status.phase == 'Failed' && !{DELETED}") + " == 0",
    ),
    "a deleted pod stays ready": ([WEB], "drain", f"{count(f'{DELETED} && {READY}')} == 0", f"{count(f'!{DELETED}')} <= 2"),
    "a pod runs before its probe passes": (
        [PROBED],
        "rollout",
        count(f"p.status.phase == 'Running' && !{DELETED} && !{READY}") + " == 0",
        count(f"p.status.phase == 'Pending' && {READY}") + " == 0",
    ),
    "a pod runs before its gate opens": (
        [GATED],
        "rollout",
        count(f"p.status.phase == 'Running' && !{DELETED} && !{READY}") + " == 0",
        count(f"p.status.phase == 'Pending' && {READY}") + " == 0",
    ),
    "pods are created one by one": (
        [b.workload("web", 3, strategy={"type": "Recreate"})],
        "rollout",
        f"{count(f'!{DELETED}')} in [0, 3]",
        f"{count(f'!{DELETED}')} <= 3",
    ),
    "the image changes": (
        [WEB],
        "rollout",
        'objects("pods").map(p, p.spec.containers[0].image).distinct().size() == 1',
        'objects("pods").all(p, p.spec.containers[0].image.matches("^example:[0-9]+$"))',
    ),
    "a StatefulSet counts a deleted pod": (
        [DB],
        "rollout",
        f"{STS}.status.readyReplicas <= {STS}.status.?currentReplicas.orValue(0) + {STS}.status.updatedReplicas",
        f"{STS}.status.readyReplicas >= 1",
    ),
    "a DaemonSet lacks a pod": ([AGENT], "rollout", f"{DS}.status.currentNumberScheduled == 2", f"{DS}.status.numberReady >= 1"),
    "a Job is disrupted": ([BATCH], "drain", f"!has({JOB}.status.failed)", f"{JOB}.status.?succeeded.orValue(0) <= 1"),
    "a budget lags": (
        [WEB, BUDGET],
        "drain",
        f"{PDB}.status.currentHealthy <= {count(f'!{DELETED}')}",
        f"{PDB}.status.currentHealthy >= 1",
    ),
    "a stale budget allows an eviction": (
        [b.workload("web", 2, "StatefulSet", pod=b.apart("web")), BUDGET],
        "rollout+drain",
        f"{count(f'!{DELETED}')} >= 1",
        'objects("pods").size() <= 2',
    ),
    "a starting pod gets its container statuses later": (
        [b.workload("web", 1)],
        "rollout",
        count("has(p.spec.nodeName) != has(p.status.containerStatuses)") + " == 0",
        count("!has(p.spec.nodeName) && has(p.status.containerStatuses)") + " == 0",
    ),
    "a Job lists its uncounted pods": (
        [BATCH],
        "drain",
        f"!has({JOB}.status.uncountedTerminatedPods)",
        f"!has({JOB}.status.succeeded) || has({JOB}.status.uncountedTerminatedPods)",
    ),
    "a Deployment is annotated": ([WEB], "rollout", f"!has({D}.metadata.annotations)", f"has({D}.metadata.annotations)"),
    "a pod keeps its ephemeral volume": (
        [b.workload("web", 1, pod={"volumes": [SCRATCH]})],
        "rollout",
        count("p.spec.volumes.exists(v, has(v.ephemeral))") + " == 0",
        count("p.spec.volumes[0].name != 'scratch'") + " == 0",
    ),
    "a generated name differs from its prefix": (
        [WEB],
        "rollout",
        count("p.metadata.name != p.metadata.generateName") + " == 0",
        count("p.metadata.name == p.metadata.generateName") + " == 0",
    ),
    "pods are compared by their identity": (
        [WEB],
        "rollout",
        'objects("pods").all(p, objects("pods").all(q, p == q || p.spec.containers[0].image != q.spec.containers[0].image))',
        'objects("pods").all(p, objects("pods").exists_one(q, p == q))',
    ),
    "a taint follows a cordon": (
        [WEB],
        "drain",
        'objects("nodes").all(n, !has(n.spec.unschedulable) || has(n.spec.taints))',
        'objects("nodes").all(n, has(n.spec.unschedulable) || !has(n.spec.taints))',
    ),
}


@pytest.mark.parametrize("name", PAIRS)
def test_an_invariant_is_decided_without_the_simplifications_that_it_reads(name: str) -> None:
    objects, event, false, true = PAIRS[name]
    verdicts = decide(make_problem(objects, false, true), event).properties
    assert (verdicts["rule0"], verdicts["rule1"]) == ("violated", "holds")


def test_an_eviction_marks_a_pod_that_is_still_among_the_ready_pods() -> None:
    rules = [f'readyPods.all(p, p.status.conditions.all(c, c.type != "{type_}"))' for type_ in ("DisruptionTarget", "Other")]
    invariants = [Invariant(f"rule{number}", text, resources=("deploy",)).resolve() for number, text in enumerate(rules)]
    verdicts = decide(Problem((*b.nodes(2, 2), WEB), invariants=tuple(invariants)), "drain").properties
    assert (verdicts["rule0"], verdicts["rule1"]) == ("violated", "holds")


def test_a_node_from_a_dump_keeps_its_other_conditions() -> None:
    healthy, node = b.nodes(2)
    conditions = [{"type": type_, "status": "True"} for type_ in ("KernelDeadlock", "PIDPressure", "Ready")]
    node = node | {"status": node["status"] | {"conditions": conditions}}
    tests = ("size() == 4", 'all(c, c.type != "PIDPressure" || c.status != "True")', "size() in [4, 5]")
    invariants = make_problem([], *[f'objects("nodes").all(n, n.status.conditions.{test})' for test in tests]).invariants
    verdicts = decide(Problem((healthy, node, b.workload("web", 1)), invariants=invariants), "rollout").properties
    assert [verdicts[each.name] for each in invariants] == ["violated", "violated", "holds"]


def test_a_converged_status_agrees_with_the_pods() -> None:
    agrees = f"{D}.status.availableReplicas == {count(f'!{DELETED} && {READY}')} && {D}.status.observedGeneration == 2"
    timed_out = f'{D}.status.conditions.exists(c, c.reason == "ProgressDeadlineExceeded")'
    problem = make_problem([WEB], agrees, timed_out, is_eventual=True)
    assert [decide(problem, "rollout").properties[name] for name in ("rule0", "rule1")] == ["holds", "violated"]
    assert [decide(problem, "bad_rollout").properties[name] for name in ("rule0", "rule1")] == ["holds", "holds"]


def test_a_counterexample_says_which_status_was_written() -> None:
    (example,) = decide(make_problem([WEB], f"{D}.status.updatedReplicas != 1"), "rollout").counterexamples
    assert narrate_step(example.steps[-1]).endswith("updates the status of Deployment web (updatedReplicas 1)")


def test_many_invariants_get_the_verdicts_that_each_gets_alone() -> None:
    fields = ("replicas", "readyReplicas", "availableReplicas", "updatedReplicas", "observedGeneration")
    expressions = [f"{D}.status.{one} <= {D}.status.{other}" for one, other in combinations(fields, 2)]
    assert len(expressions) > SEPARATE_MAX
    one = b.workload("web", 1)
    together = decide(make_problem([one], *expressions), "rollout").properties
    alone = [decide(make_problem([one], text), "rollout") for text in expressions]
    assert [together[f"rule{number}"] for number in range(len(alone))] == [each.properties["rule0"] for each in alone]
    assert {*together.values()} == {"holds", "violated"}


def test_invariants_change_nothing_about_the_built_in_properties() -> None:
    objects = [WEB, b.service("web")]
    (plain,) = explore(make_problem(objects), ["upgrade"]).outcomes
    observed = decide(make_problem(objects, f"{D}.status.replicas >= 0"), "upgrade")
    assert plain.counterexamples
    assert observed.counterexamples == plain.counterexamples


SIDECAR = b.workload("web", 1, pod={"containers": [MAIN, MAIN | {"name": "sidecar"}]})
QUOTA = b.namespaced("ResourceQuota", "few", hard={"pods": "2"})
CLAIMING = b.workload("web", 1, "StatefulSet", volumeClaimTemplates=[b.claim_template("standard")])
AUTOSCALER = b.autoscaler("web", 1, 2)
AUTOSCALER["spec"]["scaleTargetRef"]["kind"] = "StatefulSet"


@pytest.mark.parametrize(
    ("simplification", "objects", "event", "expression"),
    [
        (
            declared.INVENTED_VALUES,
            [WEB],
            "rollout",
            'objects("pods").map(p, p.metadata.creationTimestamp).distinct().size() < 2',
        ),
        (declared.INVENTED_NAMES, [WEB], "rollout", count('p.metadata.labels["pod-template-hash"] == "5d8f"') + " == 0"),
        (declared.INVENTED_VALUES, [WEB], "rollout", f"size({D}.status) > 0"),
        (declared.UNSEEN_KINDS, [DB], "rollout", 'objects("controllerrevisions").size() == 0'),
        (declared.INVENTED_NAMES, [WEB], "rollout", count('p.metadata.labels["pod-template-hash"] in ["5d8f"]') + " == 0"),
        (declared.INVENTED_NAMES, [WEB, BUDGET], "drain", f'!{PDB}.status.?disruptedPods[?"web-5d8f-x2x7q"].hasValue()'),
        (declared.HOOK_STATUSES, [WEB, BUDGET, m.cron_job("web")], "drain", 'objects("jobs").all(j, !has(j.status.failed))'),
        (
            declared.HOOK_SUCCESS,
            [WEB, BUDGET, m.cron_job("web")],
            "drain",
            count('p.status.phase == "Succeeded" && !has(p.metadata.deletionTimestamp)')
            + ' <= objects("jobs").map(j, j.status.?succeeded.orValue(0)).sum()',
        ),
        (declared.UNWRITTEN_FIELDS, [WEB], "rollout", count("has(p.status.observedGeneration)") + " == 0"),
        (
            declared.CONTAINERS,
            [SIDECAR],
            "rollout",
            count("p.status.?containerStatuses.orValue([]).filter(c, c.ready).size() == 1") + " == 0",
        ),
        *[
            (declared.READINESS_GATES, [GATED], "rollout", count(f"{READY} != {READY.replace('Ready', type_)}") + " == 0")
            for type_ in ("ContainersReady", "example.com/registered")
        ],
        (declared.REJECTIONS, [WEB, QUOTA], "rollout", f'{D}.status.conditions.all(c, c.type != "ReplicaFailure")'),
        (declared.HISTORY, [b.workload("web", 1, revisionHistoryLimit=0)], "rollout", 'objects("rs").size() >= 1'),
        (declared.EARLY_CLAIMS, [CLAIMING, AUTOSCALER], "scale", 'objects("pvc").size() == 2'),
        (
            declared.UNCHANGED_TEMPLATE,
            [WEB],
            "rollout",
            'objects("pods").map(p, p.spec.containers[0].env[0].value).distinct().size() == 1',
        ),
    ],
    ids=lambda value: getattr(value, "name", ""),
)
def test_what_no_search_has_makes_only_its_reader_unknown(simplification, objects, event: str, expression: str) -> None:
    outcome = decide(make_problem(objects, expression, 'objects("pods").size() <= 9'), event)
    assert [name for name, verdict in outcome.properties.items() if verdict == "unknown"] == ["rule0"]
    (reason,) = outcome.reasons
    assert simplification.description in reason


def test_a_pod_that_its_kubelet_rejects_does_not_vanish_from_an_invariant() -> None:
    node = b.nodes(1)[0]["metadata"]["name"]
    misplaced = b.workload("web", 1, pod={"nodeName": node, "nodeSelector": {"disk": "ssd"}})
    outcome = decide(make_problem([misplaced], count("p.status.phase == 'Failed'") + " == 0"), "install")
    assert outcome.properties["rule0"] == "unknown"
    assert declared.REFUSED_PODS.description in " ".join(outcome.reasons)


def test_an_invariant_that_holds_names_the_limits_of_every_search() -> None:
    limits = declared.CURRENT_CACHES.description, declared.UNOBSERVED_INSTALLATION.description
    true, false = [f'objects("pods").size() == {size}' for size in (2, 3)]
    assert explore(make_problem([WEB], true), ["install"]).guesses == limits
    assert explore(make_problem([WEB], true, is_eventual=True), ["install"]).guesses == limits[:1]
    assert explore(make_problem([WEB], false), ["install"]).guesses == ()


def test_an_invariant_that_only_reads_the_template_holds_and_names_the_assumption() -> None:
    problem = make_problem([WEB], 'objects("pods").all(p, p.spec.containers[0].env[0].value == "1")')
    exploration = explore(problem, ["rollout"])
    assert exploration.outcomes[0].properties["rule0"] == "holds"
    assert declared.UNCHANGED_TEMPLATE.description in exploration.guesses
    selected = make_problem([WEB], count('p.metadata.labels.app == "web"') + " >= 2")
    assert explore(selected, ["rollout"]).guesses == (declared.CURRENT_CACHES.description,)


def test_a_limit_that_has_omitted_a_step_is_named(monkeypatch) -> None:
    problem = make_problem([WEB], 'objects("pods").size() <= 4')
    assert explore(problem, ["rollout"]).guesses == (declared.CURRENT_CACHES.description,)
    monkeypatch.setattr(World, "terminating_max", 0)
    exploration = explore(problem, ["rollout"])
    assert exploration.outcomes[0].properties["rule0"] == "unknown"
    assert [declared.TERMINATING_PODS.description in guess for guess in exploration.guesses] == [True]


def test_a_search_that_is_too_large_names_the_fields_that_it_keeps() -> None:
    problem = make_problem([b.workload("web", 3), BUDGET], f"{D}.status.readyReplicas <= 9")
    outcome = decide(problem, "rollout+drain", effort=3000)
    assert outcome.properties["rule0"] == "unknown"
    assert "keeps deployments.status.readyReplicas" in " ".join(outcome.reasons)


@pytest.mark.parametrize("field", ["metadata.generation", 'metadata.annotations["deployment.kubernetes.io/revision"]', "?status"])
def test_what_a_cluster_changes_is_not_evaluated_as_written(field: str) -> None:
    invariant = Invariant("rule", f"[{D}.{field}].size() == 1").resolve()
    assert assess([invariant], [invariant], [WEB], [], ["rollout"]).searched == [invariant]


@pytest.mark.parametrize(
    ("expression", "is_searched"),
    [
        (f"!has({D}.metadata.annotations)", True),
        (f"{D}.metadata.?annotations.orValue({{}}).size() == 0", True),
        (f'has({D}.metadata.annotations) && "owner" in {D}.metadata.annotations', False),
        (f'!has({D}.metadata.annotations) || !("debug" in {D}.metadata.annotations)', False),
        ('objects("controllerrevisions").size() == 0', True),
        ('objects("ipaddresses").size() == 0', True),
    ],
)
def test_an_invariant_needs_a_search_if_what_a_cluster_adds_changes_its_value(expression: str, is_searched: bool) -> None:
    invariant = Invariant("rule", expression).resolve()
    assert bool(assess([invariant], [invariant], [WEB], [], ["rollout"]).searched) == is_searched


@pytest.mark.parametrize("field", ["uid", "creationTimestamp"])
def test_a_rule_about_what_is_written_finds_metadata_that_was_copied_from_a_cluster(field: str) -> None:
    invariant = Invariant("rule", f"!has({D}.metadata.{field})").resolve()
    copied = WEB | {"metadata": WEB["metadata"] | {field: "2026-01-01T00:00:00Z"}}
    assessments = [assess([invariant], [invariant], [value], [], ["rollout"]) for value in (WEB, copied)]
    assert [(each.evaluated, bool(each.findings)) for each in assessments] == [([invariant], False), ([invariant], True)]


def test_reading_managed_fields_hides_no_other_offence() -> None:
    expression = "!has(object.metadata.uid) && !has(object.metadata.managedFields)"
    invariant = Invariant("rule", expression, resources=("services",)).resolve()
    service = b.service("web")
    copied = service | {"metadata": service["metadata"] | {"uid": "1"}}
    assert assess([invariant], [invariant], [copied], [], ["rollout"]).findings


def test_a_rule_about_managed_fields_never_holds() -> None:
    invariant = Invariant("rule", "!has(object.metadata.managedFields)", resources=("services",)).resolve()
    with_pods, alone = [assess([invariant], [invariant], [b.service("web"), *more], [], ["rollout"]) for more in ([WEB], [])]
    assert (with_pods.searched, with_pods.evaluated, alone.evaluated) == ([invariant], [], [])
    assert decide(make_problem([WEB], f"!has({D}.metadata.managedFields)"), "rollout").properties["rule0"] == "unknown"


@pytest.mark.parametrize(
    ("image", "expected"),
    [
        ("web:1", "web:2"),
        ("registry:5000/team/web:v1.4.09-alpine", "registry:5000/team/web:v1.4.10-alpine"),
        ("registry:5000/web", "registry:5000/web:latest-1"),
        ("web:stable", "web:stable-1"),
    ],
)
def test_an_invented_image_keeps_its_repository_and_its_form(image: str, expected: str) -> None:
    assert advance_image(image, 1) == expected


def test_a_pinned_image_gets_another_digest() -> None:
    pinned = "web@sha256:" + "0" * 64
    assert advance_image(pinned, 1) != pinned
    assert (advance_image(pinned, 1)[:11], len(advance_image(pinned, 1))) == (pinned[:11], len(pinned))


@pytest.mark.parametrize("resource", declared.STATUS_FIELDS)
def test_each_field_of_a_status_is_declared(resource: str) -> None:
    kind = next(kind for kind in KINDS if kind.plural == resource)
    names = schema.type_of(kind.api_version, kind.name).fields["status"].type.fields
    known = {field for simplification in declared.SIMPLIFICATIONS for field in simplification.fields}
    undeclared = {name for name in names if f"{resource}.status.{name}" not in known}
    # No controller writes the conditions of these two kinds, and invented hashes do not collide.
    assert undeclared <= {"collisionCount", *["conditions"] * (resource in ("statefulsets", "daemonsets"))}
