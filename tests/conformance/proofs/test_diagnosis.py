"""The diagnosis of proofs begins with the guarantees, and has one problem for each cause."""

from dataclasses import replace

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.together import diagnose_all
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.proof import NamedHypothesis, Need, ProofDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind

FENCING = NamedHypothesis("fencing", "no former leader writes", unmet=True)


def make_proof(spec, name, gaps=(), **fields):
    details = ProofDetails(spec=spec, sentence="It is safe.", source="", strength="true-state", **fields)
    return decide(Account([name], gaps=[*gaps])).make_result(f"{spec} {name}", "proof", details)


def diagnose(*results):
    return diagnose_all([*map(present, results)])


def test_only_guarantees_have_passed_and_the_others_stand_under_their_hypothesis():
    found = diagnose(*(make_proof("lock", name, hypotheses=[FENCING]) for name in "ab"), make_proof("lock", "c"))
    conditional, assumptions = found.tables
    assert found.passed == ("lock c: It is safe",)
    assert "only under the assumption fencing" in conditional.title
    assert [name for name, _ in conditional.rows] == ["lock a", "lock b"]
    assert assumptions.rows == (("fencing", "no former leader writes"),)
    assert found.counts == ("1 guarantee", "2 conditional proofs")


def test_many_specifications_are_counted():
    found = diagnose(*(make_proof(spec, "safe") for spec in "abcd"), make_proof("d", "fenced", hypotheses=[FENCING]))
    [overview] = found.tables
    assert overview.rows[-2:] == (("c", "1", "0", "0", ""), ("d", "1", "0", "1", "fencing"))
    assert {"guarantees", "conditional proofs"} <= {note.title for note in found.notes}


def test_a_failed_obligation_is_one_problem_for_all_proofs_that_use_it():
    def fail(name, failed, **fields):
        return replace(make_proof("my lock.py", name, [Gap(GapKind.UNSETTLED, name, (name,))], **fields), property=failed)

    first, second = diagnose(fail("a", "b"), fail("b", "b", picture=["before:"]), fail("c", "c")).problems
    assert (first.ids, second.ids) == (("b",), ("c",))
    assert first.why[-2:] == ("before:", "this also leaves open a")


def test_a_needless_hypothesis_is_a_warning():
    [problem] = diagnose(make_proof("lock", "a", hypotheses=[FENCING], needs=[Need("fencing", "needless")])).problems
    assert (problem.heading, problem.fixes[0].what) == (Heading.WARNING, "remove it from `assumes`")


def test_only_prove_ends_with_python_since_other_patches_are_yaml():
    presenter = present(make_proof("lock.py", "a", strengthening="@lock.invariant"))
    assert replace(presenter, named=["lock.py"]).diagnose().patch[-1] == "@lock.invariant"
    found = presenter.diagnose()
    assert (found.patch, found.notes[0].code[-1]) == ((), "@lock.invariant")
