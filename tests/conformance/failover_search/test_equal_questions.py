"""No verdict of the failover search depends on a true clause, on whether a property is built in, or on a reduction."""

from functools import partial
from random import Random

import pytest

import kubeproof
from kubeproof.conformance.systems.kubernetes.failover_model.checks import conditions
from kubeproof.conformance.systems.kubernetes.failover_model.simplifications import choose_fidelity
from tests.conformance.failover_search.files import make_workload, write_objects
from tests.conformance.manifests.questions import (
    OF_PODS,
    add_tests_of_presence,
    are_contradictory,
    draw_fields,
    draw_policies,
    draw_true_clause,
    draw_workload,
    list_rules,
)
from tests.conformance.manifests.test_containment import KINDS
from tests.sampling import sample

pytestmark = pytest.mark.long
DETAILS = ("keeps_ended_pods", "has_phases", "has_pod_details")
STATES_MAX = 10_000


@pytest.fixture
def decide(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))

    def search(workload, rule, policies=(), **options):
        file = write_objects(tmp_path / "app.yaml", workload, *policies)
        options = {"jobs": 1, "fault": "none", "delays": 0, "suggestions": False} | options
        return kubeproof.explore("failover", file, always={"rule": rule}, **options)

    return search


@pytest.mark.parametrize("seed", sample(range(20), (0, 1)))
def test_neither_a_true_clause_nor_a_reduction_changes_a_verdict(seed, decide, monkeypatch):
    # Without symmetry, some searches would take minutes. This bound makes them `unknown`, which contradicts nothing.
    monkeypatch.setattr("kubeproof.conformance.failover_search.result.STATES_MAX", STATES_MAX)
    monkeypatch.setattr("kubeproof.conformance.failover_search.scheduling.SHARE_MAX", STATES_MAX)
    random = Random(seed)
    kind = KINDS[seed % len(KINDS)]
    decide = partial(decide, policies=draw_policies(random, 1), fault=random.choice(["none", "crash"]))
    plain = {}
    while plain.get("rule") not in ("holds", "violated"):
        workload = draw_workload(random, kind, 1)
        rule = random.choice(list_rules(kind, 1))
        plain = decide(workload, rule).properties
    padded = f"{add_tests_of_presence(rule, kind)} && {draw_true_clause(random, ['pods', f'{kind.lower()}s'])}"
    others = [decide(workload, padded), decide(workload, rule, symmetry=False)]
    kept = {DETAILS[seed % len(DETAILS)]: True}
    monkeypatch.setattr(conditions, "choose_fidelity", lambda invariants: choose_fidelity(invariants)._replace(**kept))
    others.append(decide(workload, rule))
    assert plain["rule"] in [other.properties.get("rule") for other in others]
    for name, verdict in plain.items():
        assert not are_contradictory([verdict, *[other.properties.get(name) for other in others]]), (
            f"{name}: {padded}: {workload}"
        )


@pytest.mark.parametrize("seed", sample(range(6), (0, 1)))
def test_an_invariant_agrees_with_the_hazard_that_says_the_same(seed, decide):
    workload = make_workload("ReplicaSet", "web", 1, draw_fields(Random(seed), OF_PODS))
    rule = 'objects("pods").filter(p, !has(p.metadata.deletionTimestamp) && p.status.phase != "Failed").size() <= 1'
    fault, verdict = [("none", "holds"), ("pause", "violated"), ("partition", "violated")][seed % 3]
    found = decide(workload, rule, fault=fault, delays=1, forbid=["more_pods"])
    assert found.properties["rule"] == found.properties["more_pods"] == verdict


@pytest.mark.parametrize(("fault", "verdict"), [("none", "holds"), ("crash", "violated")])
def test_only_a_fault_omits_the_status_of_a_sync(fault, verdict, decide):
    is_known = 'p.metadata.labels["controller-revision-hash"] in [s.status.currentRevision, s.status.updateRevision]'
    rule = f'objects("statefulsets").all(s, objects("pods").all(p, {is_known}))'
    assert decide(make_workload("StatefulSet", "db", 1), rule, fault=fault).properties["rule"] == verdict


def test_a_count_of_zero_is_absent_and_can_be_read(decide):
    rule = 'objects("statefulsets").all(s, has(s.status.readyReplicas) == (s.status.readyReplicas > 0))'
    assert decide(make_workload("StatefulSet", "db", 1), rule).properties["rule"] == "holds"


def test_a_rollout_that_a_paused_deployment_would_not_start_violates_no_rule(decide):
    workload = make_workload("Deployment", "web", 1)
    rule = 'objects("pods").size() <= 1'
    assert decide(workload, rule).properties["rule"] == "violated"
    workload["spec"]["paused"] = True
    assert decide(workload, rule).properties["rule"] == "unknown"


def test_a_search_that_drops_pods_which_a_rule_counts_is_found(decide, monkeypatch):
    def keep_ended_pods_only_with_phases(invariants):
        fidelity = choose_fidelity(invariants)
        return fidelity._replace(keeps_ended_pods=fidelity.has_phases)

    workload = make_workload("Deployment", "web", 1)
    rule = 'objects("pods").all(p, !has(p.metadata.deletionTimestamp))'
    questions = rule, f'{rule} && objects("pods").all(p, p.status.phase != "")'
    assert not are_contradictory([decide(workload, text).properties["rule"] for text in questions])
    monkeypatch.setattr(conditions, "choose_fidelity", keep_ended_pods_only_with_phases)
    assert are_contradictory([decide(workload, text).properties["rule"] for text in questions])
