"""Theorems of liveness: their results, planted bugs with lassos, vacuity, sizes, and mistakes in declarations."""

from dataclasses import replace

import pytest

from kubeproof.conformance.proofs import mutants, prove
from kubeproof.conformance.proofs.describe import describe_specification
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.models.logic import ENABLED, FALSE, TRUE, Action, LanguageError, Liveness, Real, Specification, exists, those
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.specification import Script
from kubeproof.models.logic.teeth import Breaker, Change
from tests.models.jobs import Job, Worker, build

ONE = {"job": 1, "worker": 1}


@pytest.fixture
def results():
    def prove_all(spec, wanted=None):
        proofs = prove.prove_loaded({spec.name: spec}, wanted, ProofOptions(), Limits())
        return {each.subject.split()[1]: each for each in proofs}

    return prove_all


def judge(spec, name):
    change = Change(spec.name, name)
    return mutants._build_result(spec, change, Breaker({spec.name: spec})(change), "")


def test_a_theorem_is_reported_with_its_assumptions_and_lemmas(results):
    found = results(build().spec)
    assert {name: each.verdict for name, each in found.items()} == dict.fromkeys(
        ("all_done", "every_action_can_happen", "assumptions_can_hold"), "holds"
    )
    details = found["all_done"].details
    assert details["liveness"] is True
    assert details["proved"] == details["obligations"] > 20
    assert details["rests_on"] == ["nothing_is_forgotten", "is_up", "me"]
    assert details["assumes"] == [
        "finitely many steps of submit, crash",
        "weak fairness to start",
        "weak fairness to work for each w, j",
    ]


def test_a_failed_premise_is_no_violation(results):
    jobs = build()
    jobs.live.settles("again", "No job waits.", ~exists(Job, jobs.waits), rank=[], helpful={"work": ENABLED})
    found = results(jobs.spec, "again")["again"]
    assert (found.verdict, found.message) == (
        "unknown",
        "not proven: lowers work: again; a helpful step must lower the rank, a number by at least 1",
    )
    assert found.details["picture"][-1].startswith("again lacks the premise `lowers work`")


def test_a_theorem_falls_with_its_lemma(results):
    jobs = build()
    jobs.spec.actions["start"] = jobs.spec.actions["start"].without_update("up")
    assert results(jobs.spec, "all_done")["all_done"].message.startswith("not proven: lowers start: is_up; ")


def test_leads_to_needs_every_step_to_keep_waiting(results):
    jobs = build()
    it = jobs.live.every("it", Job)
    proof = {"rank": [], "helpful": {"work": lambda w, j: (w == jobs.me) & (j == it)}}
    jobs.live.leads_to("done", "", jobs.waits(it), ~jobs.waits(it), **proof)
    jobs.live.leads_to("despite_crashes", "", jobs.waits(it) & jobs.up(jobs.me), ~jobs.waits(it), **proof)
    assert results(jobs.spec, "done")["done"].verdict == "holds"
    assert results(jobs.spec, "despite_crashes")["despite_crashes"].message.startswith(
        "not proven: waits crash: despite_crashes; "
    )


def test_contradictory_assumptions_are_found(results):
    jobs = build()
    jobs.live.assume("absurd", FALSE, "")
    jobs.live.settles("anything", "", FALSE, rank=[], helpful={}, source="nowhere")
    found = results(jobs.spec)["assumptions_can_hold"]
    assert found.verdict == "violated"
    assert "a state without the goal under the assumptions of anything" in found.message


def test_a_witness_must_be_fair(results):
    spec = build().spec
    spec.admits("fair", "", Script(["submit", "start", "work"], ONE), "all_done")
    spec.admits("unfair", "", Script(["submit", "start"], ONE), "all_done")
    spec.admits("never_waits", "", Script(["start"], ONE), "all_done")
    found = results(spec)
    assert [found[name].verdict for name in spec.witnesses] == ["holds", "violated", "violated"]


def test_a_lost_wake_up_is_refuted_by_a_run_that_stops():
    spec = build().spec
    spec.never("no_list", "", breaks="all_done", forgets=["start.queued"], script=Script(["submit", "crash", "start"], ONE))
    found = judge(spec, "no_list")
    assert (found.verdict, found.property, found.message) == ("violated", "all_done", "")
    assert found.details["picture"][2] == "3. start(w=w1): A worker starts."
    assert found.details["picture"][-2:] == [
        "then nothing happens any more, because no fair action is enabled",
        "the goal of all_done never holds permanently",
    ]


@pytest.mark.parametrize(
    ("stem", "cycle", "jobs", "verdict"),
    [
        (["submit", "start"], ["work"], 1, "violated"),
        (["submit", "start"], [], 1, "unknown"),  # unfair to work
        (["submit"], ["start", "crash"], 1, "unknown"),  # a fault that does not stop
        ([("submit", {"j": 0}), ("submit", {"j": 1}), "start"], ["work"], 2, "unknown"),  # unfair to one of the jobs
        ([("submit", {"j": 0}), ("submit", {"j": 1}), "start"], ["work", "work"], 2, "violated"),
        (["submit"], ["start", "work"], 1, "unknown"),  # does not return
    ],
)
def test_only_a_fair_and_calm_cycle_refutes(stem, cycle, jobs, verdict):
    made = build()

    def work(do: Action, w: Worker, j: Job):
        do.require(made.up(w) & made.queued(w, j), "queued")

    made.spec.mutant("idle", "", breaks="all_done", actions=[work], script=Script(stem, {**ONE, "job": jobs}, cycle=cycle))
    found = judge(made.spec, "idle")
    assert (found.verdict, found.details["expected"]) == (verdict, "violated")


def test_a_mutant_without_a_lasso_only_fails_the_proof():
    spec = build().spec
    spec.mutant("harmless", "", breaks="all_done", without=["start.is_down"])
    spec.mutants["no_list"] = replace(
        spec.mutants["harmless"], without=(), actions=(spec.actions["start"].without_update("queued"),)
    )
    found = {name: judge(spec, name) for name in spec.mutants}
    assert [(each.verdict, each.details["expected"]) for each in found.values()] == [
        ("holds", "violated"),
        ("unknown", "unknown"),
    ]


@pytest.mark.parametrize(("deadline", "is_lasso"), [(None, True), (100, False)])
def test_a_clock_may_grow_only_if_no_later_round_differs(deadline, is_lasso):
    spec = Specification("clock", "", (Real,), ({},))
    now = spec.function("now", to=Real)
    spec.init("zero", now() == 0)

    @spec.action
    def tick(do: Action):
        do.set(now, lambda: now() + 1)

    live = Liveness(spec)
    live.fair("tick")
    goal = now() < 0 if deadline is None else now() >= deadline
    theorem = live.leads_to("rings", "", TRUE, goal, rank=[], helpful={})
    assert (find_lasso(spec, theorem, Script([], {}, cycle=["tick"]), 10) is not None) is is_lasso


def test_an_infinite_set_has_no_size_and_is_no_rank(results):
    jobs = build()
    jobs.live.settles("idle", "", TRUE, rank=[those(Job, lambda j: ~jobs.waits(j))], helpful={})
    assert results(jobs.spec, "idle")["idle"].message.startswith("not proven: finite 1: idle")
    jobs.spec.size("down", Worker, lambda w: ~jobs.up(w))
    assert results(jobs.spec, "all_done")["all_done"].message.startswith("not proven: down counts a finite set")
    jobs.spec.finite(Worker)
    assert results(jobs.spec, "all_done")["all_done"].verdict == "holds"


def test_a_step_that_uses_all_elements_is_found(results):
    jobs = build()

    @jobs.spec.action
    def flood(do: Action):
        do.set(jobs.waits, lambda _: TRUE)
        do.set(jobs.queued, lambda _w, _j: TRUE)

    assert results(jobs.spec, "is_up")["is_up"].message == "not proven: flood uses no other job: (finiteness)"


def test_the_text_has_sizes_theorems_and_proofs():
    lines = [line.strip() for line in describe_specification(build().spec)]
    assert "backlog = the number of x0: job with waits(x0)" in lines
    assert {"eventually always (backlog = 0)", "rank: backlog", "for some me: worker: eventually always (up(me))"} <= set(lines)


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        (lambda jobs: jobs.live.fair("rest"), "jobs has no action rest"),
        (lambda jobs: jobs.live.fair("crash"), "crash is fair or a fault already"),
        (lambda jobs: jobs.live.stop("work"), "work is restricted or fair already"),
        (lambda jobs: Liveness(jobs.spec).fair("work", "k"), "work has no parameter k; it has w, j"),
        (lambda jobs: jobs.live.assume("mine", jobs.up(jobs.me), ""), "assumption mine cannot speak of me"),
        (lambda jobs: jobs.live.settles("t", "", jobs.up(jobs.me), rank=[], helpful={}, source="s"), "t cannot speak of me"),
        (lambda jobs: jobs.live.settles("t", "", TRUE, rank=[], helpful={"crash": ENABLED}), "because it is not fair"),
        (
            lambda jobs: jobs.live.settles("t", "", TRUE, rank=[], helpful={"start": lambda w: jobs.up(w)}),
            "must be fair for each w",
        ),
        (lambda jobs: jobs.live.settles("t", "", TRUE, rank=[TRUE], helpful={}), "has sets"),
        (lambda jobs: jobs.live.settles("is_up", "", TRUE, rank=[], helpful={}), "declares the property is_up twice"),
    ],
)
def test_mistakes_are_named(mistake, message):
    with pytest.raises(LanguageError, match=message):
        mistake(build())
