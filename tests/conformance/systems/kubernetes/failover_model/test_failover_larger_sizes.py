"""The reductions above the smallest size: against the whole model, with planted mistakes, and where they must not apply."""

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model import model, simplifications
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import classes, urgency
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import larger_sizes as names
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.returns import Returns
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import server
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import EVICTION, HEARTBEAT
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Steps
from tests.commands import run
from tests.conformance.systems.kubernetes.failover_model import test_failover_columns as columns
from tests.conformance.systems.kubernetes.failover_model.larger_sizes import (
    APART,
    LIVE,
    PODS,
    READY,
    Case,
    choose_case,
    list_differences,
    search,
)
from tests.sampling import sample, sample_first

SMALL = {"pods_per_node": 10, "is_revised": True}
SURGE = {"strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}
ROLLOUT = {"given": SMALL | {"kind": "Deployment", "spec": SURGE}, "replicas": 2}
DELETION = {"given": SMALL | {"kind": "ReplicaSet", "activity": "deletion"}, "replicas": 2, "deletions": 1}
SHRINKING = {"given": SMALL | {"kind": "ReplicaSet", "activity": "scaling", "sizes": [2]}, "replicas": 3, "scalings": 1}
BUDGET = {"budget": {"name": "web", "min_available": 1}}
LOST_NODE = {"given": DELETION["given"], "replicas": 2, "fault": "node", "delays": 0}


def require(settings, expression):
    return settings | {"invariants": {"wanted": expression}}


def reduce(settings):
    return settings | {"given": settings["given"] | {"is_reduced": True}}


@pytest.mark.parametrize("seed", sample(range(65), quick=[51, 53, 57, 60]))
def test_the_reduced_search_of_a_generated_workload_finds_the_same(seed):
    with Sharing().activate():
        case, reduced = choose_case(seed)
        assert list_differences(reduced, search(case.make_settings(), is_reduced=False)) == []


def ignore_running_containers(patch):
    patch.setattr(urgency, "_runs_somewhere", lambda *_: False)


def delay_no_sync(patch):
    patch.setattr(Steps, "is_prompt", lambda *_: True)


def merge_pods_that_delays_tell_apart(patch):
    patch.setattr(classes, "split_classes", lambda of_objects, _: of_objects.pods if of_objects else ())
    patch.setattr(classes, "sort_delays", lambda delays, _: (delays, None))


def omit_the_availability(patch):
    patch.setattr(server, "keep_status", lambda *_: {"replicas": 0})


def notice_a_return_immediately(patch):
    select_notices = urgency.select_notices

    def select_more(items, syncs):
        return select_notices(items, syncs) or [sync for sync in syncs if sync.task.kind == HEARTBEAT]

    patch.setattr(urgency, "select_notices", select_more)


def end_evictions_before_the_return(patch):
    list_omitted = Returns.list_omitted
    patch.setattr(Returns, "list_omitted", lambda *arguments: list_omitted(*arguments) | {EVICTION})


def wait_for_ever(patch):
    list_omitted = Returns.list_omitted
    patch.setattr(Returns, "list_omitted", lambda self, items, _: list_omitted(self, items, has_work=True))


def force(reduction):
    """Return the mistake of applying a reduction where its argument does not hold."""

    def plant(patch):
        choose = names.choose_reductions
        patch.setattr(names, "choose_reductions", lambda *arguments: choose(*arguments) | {reduction})

    return plant


MISTAKES = {
    names.COUNTED_PODS: (ignore_running_containers, Case(115, replicas=4, delays=1).make_settings()),
    names.PROMPT_KUBELETS: (delay_no_sync, Case(612, replicas=3, delays=1).make_settings()),
    names.CLASSES: (merge_pods_that_delays_tell_apart, SHRINKING | {"fault": "partition"}),
    names.SHORT_STATUSES: (omit_the_availability, Case(1, replicas=2, delays=1).make_settings()),
    names.NOTICED_OUTAGES: (notice_a_return_immediately, LOST_NODE | {"given": ROLLOUT["given"] | BUDGET}),
    names.LATE_RETURNS: (wait_for_ever, Case(53, replicas=3, delays=0).make_settings()),
    names.FINAL_RETURNS: (end_evictions_before_the_return, Case(92, replicas=2, delays=0).make_settings()),
    names.PROMPT_CREATIONS: (force(names.PROMPT_CREATIONS), DELETION | {"fault": "partition"}),
    names.FORGOTTEN_PODS: (force(names.FORGOTTEN_PODS), require(DELETION | {"fault": "none"}, f"{PODS}.size() != 3")),
    names.LINGERING_PODS: (force(names.LINGERING_PODS), Case(22, replicas=2, delays=1).make_settings()),
}
"""A mistake for each reduction, and a workload that shows it. That is written by hand if no cheap seed is known."""


def test_each_reduction_has_a_mistake():
    assert MISTAKES.keys() == {reduction.name for reduction in simplifications.OF_LARGER_SIZES}


@pytest.mark.parametrize("reduction", sample(MISTAKES, quick=[names.COUNTED_PODS, names.LATE_RETURNS, names.LINGERING_PODS]))
def test_a_planted_mistake_is_found(reduction, monkeypatch):
    plant, settings = MISTAKES[reduction]
    with Sharing().activate():
        whole = search(settings, is_reduced=False)
        assert list_differences(search(settings, is_reduced=True), whole) == []
    plant(monkeypatch)
    mistaken = search(settings, is_reduced=True)
    assert reduction in mistaken.reductions
    assert list_differences(mistaken, whole)


@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            LOST_NODE | {"delays": 1},
            ROLLOUT | {"fault": "pause,apiserver", "replicas": 3},
            require(ROLLOUT | {"fault": "restore"}, f"{PODS}.size() <= 12"),
        ]
    ),
)
def test_columns_take_the_same_moves(settings):
    assert columns.compare(reduce(settings), states_max=1000)["verdict"] in ("holds", "unknown")


@pytest.mark.parametrize(
    ("expression", "of_deleted_pods", "excluded"),
    [
        (f"{PODS}.size() <= 12", names.LINGERING_PODS, []),
        (f'!(size({PODS}.filter(p, p.metadata.namespace == "default")) + 1 > 12)', names.LINGERING_PODS, []),
        (f'{PODS}.all(p, p.metadata.namespace == "default")', names.LINGERING_PODS, []),
        (f"12 - {PODS}.size() >= 0", names.LINGERING_PODS, []),
        (f"{LIVE}.size() >= 1", names.FORGOTTEN_PODS, [names.FINAL_RETURNS]),
        (f"{LIVE}.size() <= 4", names.FORGOTTEN_PODS, [names.FINAL_RETURNS]),
        (f"{PODS}.size() >= 1", None, [names.FINAL_RETURNS]),
        (f"{PODS}.size() != 5", None, [names.FINAL_RETURNS]),
        (f"{PODS}.size() <= 12 && {PODS}.size() > 0", None, [names.FINAL_RETURNS]),
        (f"{PODS}.size() > 3 ? false : true", None, [names.FINAL_RETURNS]),
        (f'{PODS}.exists(p, p.metadata.namespace == "default")', None, [names.FINAL_RETURNS]),
        (f"{READY}.size() <= 4", None, [names.FINAL_RETURNS]),
        (f"{READY.replace('(p, ', '(p, has(p.status.conditions) && ')}.size() <= 4", None, [names.FINAL_RETURNS]),
        (f'{PODS}.filter(p, p.spec.containers[0].image == "app:2").size() <= 4', None, [names.FINAL_RETURNS]),
    ],
)
def test_an_invariant_gets_only_the_reductions_that_cannot_change_it(expression, of_deleted_pods, excluded):
    built = model(**reduce(require(ROLLOUT | {"fault": "node"}, expression)))
    absent = {names.FORGOTTEN_PODS, names.LINGERING_PODS, *excluded} - {of_deleted_pods}
    assert built.system.settings.reductions == MISTAKES.keys() - absent


@pytest.mark.parametrize(
    "settings",
    [
        require(ROLLOUT, f"{PODS}.all(p, has(p.spec.nodeName))"),
        require(ROLLOUT, f'{PODS}.all(p, p.status.conditions.exists(c, c.type == "PodScheduled"))'),
        require(ROLLOUT, f"{PODS}.filter(p, !has(p.status.conditions)).size() <= 1"),
        ROLLOUT | {"given": ROLLOUT["given"] | {"pods_per_node": 1}},
        ROLLOUT | {"given": ROLLOUT["given"] | {"pod": {"affinity": APART}}},
        ROLLOUT | {"given": SMALL | {"kind": "DaemonSet"}},
        ROLLOUT | {"fault": "crash,node"},
        ROLLOUT | {"outages": 1},
        ROLLOUT | {"bugs": ["own_writes_not_awaited"]},
    ],
)
def test_pods_are_not_counted_where_their_nodes_matter(settings):
    assert model(**reduce(settings)).system.settings.reductions <= {names.SHORT_STATUSES}


@pytest.mark.parametrize("is_reduced", [False, True])
@pytest.mark.parametrize(("when", "reached"), [("always", ["expected"]), ("eventually", [])])
def test_a_budget_expects_a_terminating_pod_until_it_is_gone(when, reached, is_reduced):
    expected = {when: 'objects("poddisruptionbudgets").all(b, b.status.?expectedPods.orValue(0) <= 2)'}
    bound = {"bound": f"{PODS}.size() <= 12"} if when == "eventually" else {}
    given = DELETION["given"] | BUDGET | {"activity": "eviction"}
    settings = DELETION | {"given": given, "fault": "none", "delays": 0, "invariants": {"expected": expected, **bound}}
    assert [*search(settings, is_reduced=is_reduced).summary["reached"]] == reached


def test_without_a_grace_period_no_return_is_final():
    given = ROLLOUT["given"] | {"pod": {"terminationGracePeriodSeconds": 0}}
    reductions = model(**reduce(ROLLOUT | {"given": given, "fault": "node"})).system.settings.reductions
    assert reductions & {names.LATE_RETURNS, names.FINAL_RETURNS} == {names.LATE_RETURNS}


def test_a_gained_number_of_pods_is_a_difference():
    settings = DELETION | {"fault": "none", "delays": 0}
    assert "active pods" in list_differences(
        search(settings | {"deletions": 2}, is_reduced=True), search(settings, is_reduced=False)
    )


def test_a_workload_that_does_not_ask_gets_no_reduction():
    assert not model(**ROLLOUT).system.settings.reductions


def test_a_counterexample_has_the_bindings_and_replays():
    invariants = {"wanted": f"{PODS}.size() <= 3"}
    given = reduce(ROLLOUT)["given"]
    scenario = Scenario(
        "failover", size={"replicas": 2, "delays": 0}, options={"fault": "none"}, given=given, invariants=invariants
    )
    result = explore_scenario("failover", scenario, Limits(), How())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "wanted")
    replayed = run(["replay", "-v", result.details["counterexample"]])
    assert replayed.stdout.startswith("REPRODUCED")
    assert "binds" in replayed.stdout
