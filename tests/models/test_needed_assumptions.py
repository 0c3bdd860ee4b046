"""Theorems of liveness need what they assume: without an assumption, a run misses the goal."""

from dataclasses import replace

import pytest

from kubeproof.models import accounts, endpoints, load_balancers, routes, taint_eviction, watch
from kubeproof.models.load_balancers.runs import called, changed, created, deleted, ensured, joined, updated
from kubeproof.models.logic import Script, exists
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.obligations import all_names
from kubeproof.models.logic.prover import Prover, Task
from kubeproof.models.logic.unbounded import Status
from kubeproof.models.taint_eviction.runs import IDLE, crash, noticed, scheduled, stranded

THEOREMS = {
    "balancers_converge": (load_balancers.spec, load_balancers.state.one),
    "lost_pods_are_evicted": (taint_eviction.spec, taint_eviction.runs.SIZES | {"node": 3, "attempt": 2}),
    "events_are_delivered": (watch.watch, watch.small),
    "slices_recover": (endpoints.endpoints, endpoints.runs.one),
    "routes_converge": (routes.routes, routes.one),
    "default_account_exists": (accounts.accounts, accounts.few),
    "tokens_converge": (accounts.accounts, accounts.few),
}
BLOCKED = ("watch_create", "stall", "apply")
RUNS = {
    "balancers_converge": {
        "observe_service": (["restart", "change_service"], []),
        "observe_nodes": ([*created, "change_nodes"], []),
        "start_ensure": (["restart", *changed], []),
        "complete_ensure": (called, []),
        "delete_balancer": ([*created, *changed], []),
        "complete_deletion": ([*created, *changed, "delete_balancer"], []),
        "update_backends": ([*created, *joined], []),
        "complete_update": ([*created, *joined, "update_backends"], []),
        "change_service": (created, [*changed, *deleted, *changed, *ensured]),
        "change_nodes": ([*created, *joined, *updated], [*joined, *updated] * 2),
        "one_leader_remains": (["change_service"], []),
        "fail": (called, ["fail", "start_ensure"]),
    },
    "lost_pods_are_evicted": {
        "resume": ([*stranded, "observe", "pause", "report_ready", "deliver_node"], IDLE),
        "time_passes": (scheduled, []),
        "mark_unready": ([*stranded, "observe"], IDLE),
        "taint": ([*stranded, "observe"], IDLE),
        "apply_taint": ([*stranded, "observe", "taint"], IDLE),
        "reject_taint": ([*stranded, "observe"], [*IDLE, "taint", "reject_taint"]),
        "deliver_node": ([*stranded, "observe", "taint", "apply_taint"], [*IDLE, "taint", "apply_taint"]),
        "deliver_pod": (["restart", "bind", "lose", *noticed], IDLE),
        "observe": ([*stranded, *noticed], IDLE),
        "evict": (scheduled, IDLE),
        "apply_eviction": ([*scheduled, "evict"], IDLE),
        "reject_eviction": ([*scheduled, "evict"], [*IDLE, "reject_eviction", "evict"]),
        "untaint": ([*stranded, "observe"], [*IDLE, "taint", "apply_taint", "untaint"]),
        "a_node_is_ready": ([*stranded, "observe", "pause"], IDLE),
        "one_leader_remains": ([*stranded, crash], IDLE),
        "lose": ([*stranded, "observe", *IDLE, "lose"], [*IDLE, "lose"]),
        "report_ready": ([*stranded, "observe", "pause", "report_ready"], [*IDLE, *["report_ready", "mark_unready"] * 2]),
        "change_rate": ([*stranded, "observe"], [*IDLE, "change_rate", "change_rate"]),
    },
    "events_are_delivered": {
        "watch_create": (["apply"], []),
        "sync": (["apply", "watch_create"], []),
        "retry_victim": ([*BLOCKED, "make_room"], []),
        "cancel_compacted": (["apply", "compact", "watch_create"], []),
        "make_room": (BLOCKED, []),
        "receive_events": (["watch_create", "apply"], []),
        "receive_progress": (["watch_create", "send_progress", "apply"], []),
        "stall": (BLOCKED, ["make_room", "stall"]),
        "member_has_applied": (["watch_create"], []),
        "stream_ends": (["apply"], ["watch_create", "stream_ends"]),
        "restart": (["apply"], ["watch_create", "restart"]),
    },
    "slices_recover": {
        "observe_pods": (["start", "change_pods"], ["enqueue"]),
        "observe_service": (["start", "change_service"], ["enqueue"]),
        "observe_slice": (["start", "deliver_slice"], ["enqueue"]),
        "enqueue": (["start", "give_up"], []),
        "publish": (["start"], ["enqueue"]),
        "apply": (["start", "publish"], ["enqueue"]),
        "withdraw": ([*endpoints.runs.at_rest, *endpoints.runs.pod_changes], ["enqueue"]),
    },
    "routes_converge": {
        "start_pass": (["change_nodes"], []),
        "delete_route": (["add_route", "start_pass"], ["start_pass"]),
        "create_route": ([], ["start_pass"]),
        "mark_available": (["create_route"], ["start_pass"]),
    },
    "default_account_exists": {"observe_removal": (["create_default", "remove_account"], []), "create_default": ([], [])},
    "tokens_converge": {
        "observe_removal": ([*accounts.issued, "remove_account"], []),
        "fill": (["create_default", "create_secret"], []),
        "look_up": (["create_default", "create_secret"], []),
        "delete_orphan": (["create_default", "create_secret", "look_up"], []),
        "sweep": ([*accounts.issued, *accounts.replaced], []),
    },
}
"""For each assumption, the stem and the cycle of a run that only it excludes."""
WITHOUT_A_RUN = {
    "calls_remain": "it is true of an infinite sort",
    "overlook_service": "each one is counted, so no cycle has one",
    "overlook_nodes": "each one is counted, so no cycle has one",
    "numbers_remain": "it is true of the natural numbers",
    "attempts_remain": "it is true of an infinite sort",
    "stream_is_finite": "it is true of each finite queue, since no response is empty",
    "restore_snapshot": "each one raises a revision, so no finite cycle has one",
}


def omit(theorem, name):
    given = theorem.assumptions
    kept = {part: {key: each for key, each in getattr(given, part).items() if key != name} for part in ("fair", "calm", "stable")}
    return replace(theorem, assumptions=replace(given, faults=tuple(each for each in given.faults if each != name), **kept))


@pytest.mark.parametrize("name", ["balancers_converge", "lost_pods_are_evicted", "events_are_delivered"])
def test_each_assumption_has_a_run(name):
    given = THEOREMS[name][0].theorems[name].assumptions
    assumed = {*given.fair, *given.calm, *given.stable, *given.faults}
    if "one_leader_remains" in assumed:  # A process starts and stops once, and timeouts are counted, so no cycle has them.
        assumed -= {"restart", "stop", "time_out"}
    assert assumed - WITHOUT_A_RUN.keys() == RUNS[name].keys()


@pytest.mark.parametrize("spec", [endpoints.endpoints, routes.routes, accounts.accounts], ids=lambda spec: spec.name)
def test_each_fair_action_has_a_run(spec):
    fair = {action for theorem in spec.theorems.values() for action in theorem.assumptions.fair}
    assert fair == {action for name in spec.theorems for action in RUNS.get(name, ())}


@pytest.mark.parametrize(
    ("name", "assumption"),
    [
        pytest.param(name, each, marks=[pytest.mark.slow] if position else [])
        for name, runs in RUNS.items()
        for position, each in enumerate(runs)
    ],
)
def test_a_run_misses_the_goal_without(name, assumption):
    spec, sizes = THEOREMS[name]
    stem, cycle = RUNS[name][assumption]
    script = Script(stem, sizes, cycle=cycle)
    assert find_lasso(spec, omit(spec.theorems[name], assumption), script, 60) is not None
    assert find_lasso(spec, spec.theorems[name], script, 60) is None


def prove(spec, claims):
    prover = Prover({spec.name: spec}, {})
    return {prover(Task(spec.name, name)).status for name in all_names(spec) if name.partition(": ")[2] in claims}


def test_no_response_is_empty():
    """Together with the other invariants, this one would leave the decidable fragment."""
    spec = replace(watch.watch, properties={}, theorems={})

    @spec.invariant
    def has_content(w: watch.Watcher, i: watch.Place):
        is_filled = exists(watch.Revision, watch.Key, lambda r, k: watch.carries(w, i, r, k) | watch.progress_at(w, i, r))
        is_pending = exists(watch.Revision, watch.Key, lambda r, k: watch.pending(w, r, k))
        return (watch.on_stream(w, i) >> is_filled) & (watch.victim(w) >> is_pending)

    assert prove(spec, {"has_content"}) == {Status.PROVED}
