"""`kubeproof prove` and `kubeproof spec`: one result for each property or mutant, and a clear line for what cannot be done."""

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.commands.prove.failures import list_failures
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.proofs import second_opinion, work
from kubeproof.conformance.proofs.chain import list_hypotheses
from kubeproof.conformance.proofs.describe import describe_specification
from kubeproof.conformance.proofs.mutants import check_shipped_mutants
from kubeproof.conformance.proofs.prove import load_hints, prove, prove_loaded, select_targets
from kubeproof.conformance.proofs.work import EVERY_ACTION, ProofOptions
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.workers.processes import make_local_executor
from kubeproof.models import catalogue
from kubeproof.models.logic import ANY, FALSE, Action, Element, Formula, Specification, exists, forall, hints, ite
from kubeproof.models.logic.obligations import obligation
from kubeproof.models.logic.prover import Opinion, Prover
from kubeproof.models.logic.smtlib import smtlib
from tests import commands
from tests.models import jobs
from tests.models.lock import build
from tests.timing import TIMEOUT_S

PROGRAM = Path(sys.executable).with_name("kubeproof")
PROMISED = ["one_holder", "no_robbery", "holders_are_equal"]


@pytest.fixture
def lock(monkeypatch: pytest.MonkeyPatch) -> Specification:
    """A small specification instead of those that ship."""
    spec = build()
    monkeypatch.setattr(work, "load_specification", lambda _: spec)
    monkeypatch.setattr("kubeproof.conformance.proofs.prove.load_specification", lambda _: spec)
    monkeypatch.setattr("kubeproof.conformance.proofs.mutants.load_specification", lambda _: spec)
    return spec


def run(*arguments: object) -> subprocess.CompletedProcess[str]:
    done = commands.run([*map(str, arguments)])
    assert "Traceback" not in done.stderr
    return done


def test_one_result_for_each_promise_and_control(lock: Specification) -> None:
    results = list(prove(["lock"], None, ProofOptions(), Limits()))
    assert [each.subject for each in results] == [f"lock {name}" for name in (*PROMISED, EVERY_ACTION, "handover")]
    for each in results:
        assert each.verdict is Verdict.HOLDS
        assert each.kind == "proof"
        assert each.details["spec"] == lock.name
        assert each.details["proved"] == each.details["obligations"] != 0
        assert str(each.details["solver"]).startswith("z3 ")
    assert [each.details["obligations"] for each in results] == [6, 8, 7, 1, 1]


def test_a_failed_proof_has_one_note_and_the_advice_for_its_premise() -> None:
    def prove_jobs(*, is_blocked: bool) -> Result:
        spec = jobs.build().spec
        # With this axiom, every obligation is outside EPR.
        spec.axiom("cycle", forall(jobs.Job, lambda j: exists(jobs.Job, lambda k: j == k)), "each job is a job")
        if is_blocked:
            spec.actions["work"].require(FALSE, "never")
        [result] = prove_loaded({"jobs": spec}, "all_done", ProofOptions(), Limits())
        return result

    assert len(prove_jobs(is_blocked=False).details["outside_epr"]) > 1
    [problem] = list_failures([prove_jobs(is_blocked=True)], (), ())
    [note] = [line for line in problem.why if "may not finish" in line]
    assert "enabled work: all_done" in note
    [fix] = problem.fixes
    assert "weaken the guard that disables the helpful action" in repr(fix)


def test_a_property_by_itself(lock: Specification) -> None:
    [result] = prove(["lock"], "free_if_not_held", ProofOptions(), Limits())
    assert (result.subject, result.verdict, lock.name) == ("lock free_if_not_held", Verdict.HOLDS, "lock")
    [result] = prove(["lock"], "nothing", ProofOptions(), Limits())
    assert (result.verdict, result.message) == (
        Verdict.INVALID,
        "lock: no such property; `kubeproof prove --list SPEC` lists them",
    )


def test_a_wrong_specification_is_violated_with_a_picture(lock: Specification) -> None:
    lock.actions["take"] = lock.actions["take"].without_guard("is_free")
    first, *_ = prove(["lock"], None, ProofOptions(), Limits())
    assert (first.verdict, first.property) == (Verdict.VIOLATED, "one_holder")
    [problem] = present(first).diagnose().problems
    assert re.fullmatch(r'"At most one member holds the lock" is false for \w+ and \w+ in lock', problem.sentence)
    assert [step.partition("(")[0] for step in problem.steps] == ["take", "take"]
    assert problem.notes[0].lines[0] == "initially:"


def test_a_true_property_whose_proof_fails_is_unknown(lock: Specification, monkeypatch) -> None:
    monkeypatch.setattr("kubeproof.conformance.proofs.refutation.SEARCH_S", 0.1)  # There is no run to find.
    del lock.properties["free_if_not_held"]
    first, *_ = prove(["lock"], None, ProofOptions(), Limits())
    assert (first.verdict, first.property) == (Verdict.UNKNOWN, "one_holder")
    assert first.message.startswith("not proven: take: one_holder")
    assert "may be unreachable" in first.message
    [problem] = present(first).diagnose().problems
    assert problem.why[1:3] == (first.message, "before:")


def test_a_wrong_guard_violates_only_the_properties_that_a_run_breaks(monkeypatch: pytest.MonkeyPatch) -> None:
    spec = catalogue.load("job")
    monkeypatch.setattr("kubeproof.conformance.proofs.refutation.SEARCH_S", 0.1)  # A script has the run.
    monkeypatch.setattr("kubeproof.conformance.proofs.prove.list_links", lambda _: [])
    monkeypatch.setitem(spec.actions, "list_success", spec.actions["list_success"].without_guard("has_succeeded"))
    options = ProofOptions(hints=load_hints(["job"]))
    results = [each for wanted in ("one_task", "no_success_is_lost") for each in prove(["job"], wanted, options, Limits())]
    verdicts = {each.subject: each.verdict for each in results}
    assert (verdicts["job one_task"], verdicts["job no_success_is_lost"]) == (Verdict.VIOLATED, Verdict.UNKNOWN)


def test_an_empty_specification_is_violated(lock: Specification) -> None:
    lock.actions["give_back"].require(FALSE, "never")
    results = {each.subject: each for each in prove(["lock"], None, ProofOptions(), Limits())}
    assert results[f"lock {EVERY_ACTION}"].message == "cannot happen where all invariants hold: give_back"
    assert results["lock handover"].verdict is Verdict.VIOLATED
    assert results["lock one_holder"].verdict is Verdict.HOLDS  # which is why this is checked


@pytest.mark.usefixtures("lock")
def test_a_limit_is_no_proof() -> None:
    results = list(prove(["lock"], None, ProofOptions(), Limits(time_limit_s=0)))
    assert {each.verdict for each in results} == {Verdict.UNKNOWN}
    assert {each.message for each in results} == {"time limit of 0 s reached"}
    mutants = list(check_shipped_mutants(["lock"], ProofOptions(), Limits(time_limit_s=0)))
    assert {each.verdict for each in mutants} == {Verdict.UNKNOWN}
    assert not any(result.verdict == result.details["expected"] for result in mutants)


@pytest.mark.long
@pytest.mark.parametrize("killed", ["take: one_holder", "handover"])
def test_a_killed_worker_is_unknown_with_the_cause(killed: str, lock: Specification, monkeypatch: pytest.MonkeyPatch) -> None:
    """As by the kernel when memory runs out; the others finish."""
    prove_it, check_it = Prover.__call__, work._check

    def die_or(do: Callable[..., Any], name: str, *arguments: Any) -> Any:
        if name == killed:
            os.kill(os.getpid(), signal.SIGKILL)
        return do(*arguments)

    monkeypatch.setattr(Prover, "__call__", lambda self, task: die_or(prove_it, task.obligation, self, task))
    monkeypatch.setattr(work, "_check", lambda spec, control: die_or(check_it, control.name, spec, control))
    results = {
        each.subject: each
        for each in prove([lock.name], None, ProofOptions(make_local_executor(2)), Limits(time_limit_s=TIMEOUT_S))
    }
    unknown = {subject: each.message for subject, each in results.items() if each.verdict is not Verdict.HOLDS}
    assert len(results) == 5
    assert "lock handover" in unknown if killed == "handover" else "lock one_holder" in unknown
    for message in unknown.values():
        assert re.fullmatch("worker [12] was killed by SIGKILL, which the kernel sends when memory runs out", message)


def test_mutants(lock: Specification) -> None:
    results = list(check_shipped_mutants(["lock"], ProofOptions(), Limits()))
    assert {each.details["mutant"]: each.details["expected"] for each in results} == {
        "no_check": "violated",
        "no_check_run": "violated",
        "without take.is_free": "violated",
        "without take.new_turn": "holds",
        "without give_back.holds": "violated",
    }
    assert all(result.verdict == result.details["expected"] for result in results)
    assert {each.kind for each in results} == {"mutant"}
    del lock.redundant["take.new_turn"]
    results = list(check_shipped_mutants(["lock"], ProofOptions(), Limits()))
    [wrong] = [each for each in results if each.verdict != each.details["expected"]]
    assert (
        wrong.message == "no property needs this guard: add a property that does, remove the guard, or mark it with `needs_not`"
    )
    assert format_plain_text([*map(present, results)]).startswith(f"MISSED  {wrong.subject} breaks no property, which is not")


@pytest.mark.usefixtures("lock")
def test_hints_are_updated(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    load, save = hints.load, hints.save
    monkeypatch.setattr(hints, "load", lambda name: load(name, tmp_path))
    monkeypatch.setattr(hints, "save", lambda name, known: save(name, known, tmp_path))
    list(prove(["lock"], None, ProofOptions(update_hints=True), Limits()))
    list(check_shipped_mutants(["lock"], ProofOptions(update_hints=True), Limits()))
    known = load_hints(["lock"])["lock"]
    assert known.proofs.keys() >= {"take: one_holder", "(follows): holders_are_equal"}
    assert known.breaks.keys() == {"take.is_free", "give_back.holds"}
    assert all(each.verdict is Verdict.HOLDS for each in prove(["lock"], None, ProofOptions(hints={"lock": known}), Limits()))


def test_the_hints_of_lower_links_are_not_updated(monkeypatch: pytest.MonkeyPatch) -> None:
    saved: list[str] = []
    monkeypatch.setattr(hints, "save", lambda name, _: saved.append(name))
    list(prove(["stateful_set"], None, ProofOptions(update_hints=True), Limits(time_limit_s=0)))
    assert saved == ["stateful_set", "stateful_set_on_api"]


# ---- a second opinion


@pytest.mark.long
@pytest.mark.skipif(find_spec("cvc5") is None, reason=second_opinion.HOW_TO_GET_IT)
def test_second_opinion(lock: Specification) -> None:
    results = list(prove(["lock"], None, ProofOptions(opinion=second_opinion.check_satisfiability), Limits()))
    assert [each.details.get("confirmed") for each in results] == [6, 8, 7, None, None]
    assert "6 confirmed" in present(results[0]).diagnose().passed[0]
    each = obligation(lock, "take: one_holder")
    assert second_opinion.check_satisfiability(smtlib(each), 10) is False
    assert second_opinion.check_satisfiability(smtlib(each, only=[]), 10) is not False
    with pytest.raises(RuntimeError, match="not declared"):
        second_opinion.check_satisfiability("(set-logic ALL)(assert nothing)", 10)


def always(answer: bool | None) -> Opinion:
    return lambda _script, _limit_s: answer


@pytest.mark.usefixtures("lock")
def test_a_second_solver_that_disagrees_is_heard(monkeypatch) -> None:
    monkeypatch.setattr("kubeproof.conformance.proofs.refutation.SEARCH_S", 0.1)  # There is no run to find.
    for answer, said in ((True, "violated"), (None, "unknown")):
        [result] = prove(["lock"], "one_holder", ProofOptions(opinion=always(answer)), Limits())
        assert result.verdict is Verdict.UNKNOWN
        assert result.message.endswith(f"(the second solver says {said})")


def test_without_cvc5_one_line_says_how_to_get_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(second_opinion, "find_spec", lambda _: None)
    with pytest.raises(InvalidInput, match="needs cvc5: pip install cvc5"):
        second_opinion.require_cvc5()


# ---- the command line


def test_the_command() -> None:
    done = run("prove", "conditional_binding", "nothing", "--json", "--jobs", 2)
    answers = [json.loads(line) for line in done.stdout.splitlines()]
    assert done.returncode == 3
    assert [each["verdict"] for each in answers if each["spec"] == "nothing"] == ["invalid"]
    proofs = [each for each in answers if each["spec"] == "conditional_binding"]
    assert {each["verdict"] for each in proofs} == {"holds"}
    assert all(
        each.keys() >= {"subject", "kind", "property", "message", "seconds", "obligations", "proved", "solver"} for each in proofs
    )


def test_explained() -> None:
    done = run("prove", "raft", "--property", "log_matching", "--explain")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "Two logs that have an entry of the same index and term are identical up to that index" in done.stdout
    assert "the claim comes from: Raft, figure 3" in done.stdout
    assert "all its assumptions: durable_log, fixed_membership" in done.stdout


@pytest.mark.essential
def test_wrong_calls() -> None:
    assert run("prove", "--mutants", "--property", "x").returncode == 3
    assert "no such specification" in run("spec", "nothing").stderr


@pytest.mark.parametrize("name", catalogue.NAMES)
def test_described(name: str) -> None:
    spec = catalogue.load(name)
    page = "\n".join(describe_specification(spec))
    for each in (*spec.actions, *spec.properties, *(symbol.name for symbol in spec.symbols)):
        assert each in page
    assert run("spec", name).stdout.strip() == page
    assert f"`kubeproof prove {name}` checks its claims" in page.splitlines()[1]
    for hypothesis in {each for claim in select_targets(spec, None) for each in list_hypotheses(spec, claim)}:
        assert len(re.findall(rf"  {hypothesis.name}: {re.escape(hypothesis.sentence)}( \(met since .*\))?\n", page)) == 1


@pytest.mark.parametrize(
    ("name", "sentence"),
    [("raft", "(in a model without the axiom quorums_intersect)"), ("surge", "eventually stop changing.\n    assumes: ")],
)
def test_words_stand_for_the_formula_true(name: str, sentence: str) -> None:
    assert sentence in "\n".join(describe_specification(catalogue.load(name)))


class Desk(Element):
    """A desk."""


def test_only_the_update_of_one_place_is_printed_as_an_assignment() -> None:
    spec = Specification("desks", "", (Desk,))
    near = spec.relation("near", Desk, Desk)
    taken = spec.relation("taken", Desk)
    spare = spec.relation("spare", Desk)
    lit = spec.relation("lit", Desk)
    next_to = spec.function("next_to", Desk, to=Desk)
    other = spec.function("other", Desk, to=Desk)

    @spec.action
    def move(do: Action, d: Desk, e: Desk) -> None:
        do.add(taken, d)
        do.remove(near, d, ANY)
        do.assign(next_to, (d,), e)
        do.set(spare, lambda x: spare(x) | (x == next_to(x)))
        do.set(lit, lambda x: taken(x) | (x == d))
        do.set(other, lambda x: ite(x == d, next_to(x), other(x)))

    text = "\n".join(describe_specification(spec))
    assert [line.strip() for line in text.partition("Action move")[2].splitlines()[1:]] == [
        "taken(d) becomes true",
        "near(d, x1) becomes false",
        "next_to(d) becomes e",
        "spare(x) becomes spare(x) or x = next_to(x)",
        "lit(x) becomes taken(x) or x = d",
        "other(x) becomes (next_to(x) if x = d else other(x))",
    ]
    assert "is a guard: a named condition" in text
    assert "liveness" not in text


def test_different_variables_are_printed_with_different_names() -> None:
    spec = Specification("desks", "", (Desk,))
    near = spec.relation("near", Desk, Desk)

    def is_central(x: Desk) -> Formula:
        return forall(Desk, lambda d: near(x, d))

    @spec.action
    def move(do: Action, d: Desk, d2: Desk) -> None:
        do.require(is_central(d) & is_central(d2), "central")
        do.set(near, lambda d, e: near(e, d) | near(d2, e))

    text = "\n".join(describe_specification(spec))
    assert "if central: (for all d2: desk: near(d, d2)) and (for all d: desk: near(d2, d))" in text
    assert "near(d3, e) becomes near(e, d3) or near(d2, e)" in text
