"""The one function that derives verdicts, against the table of docs/verdicts.md, and the excuses that it honours."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind, SubjectCount
from kubeproof.conformance.run.results.findings import Excuse, Finding, Releases, accept, apply_excuses
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import restore_account
from kubeproof.conformance.run.settings.unmet import add_demands, report_unmet

pytestmark = pytest.mark.fast

WRONG = Finding("a", "the node lacks its taint", objects=("node-1",))
HAZARD = Excuse("lost_patch", "a patch is lost", ["a"], Releases((1, 30), (1, 37)), lambda found, lost: found.objects[0] in lost)


@pytest.mark.parametrize(
    ("account", "verdict", "properties"),
    [
        (Account(["a", "b"]), "holds", {"a": "holds", "b": "holds"}),
        (Account(), "unknown", {}),
        (Account(["a"], outside={"a": "no bodies"}), "unknown", {}),
        (Account(["b"], outside={"a": "no bodies"}), "holds", {"b": "holds"}),
        (Account(["a", "b"], [WRONG]), "violated", {"a": "violated", "b": "holds"}),
        (Account(["a", "b"], [WRONG._replace(excuse=HAZARD)]), "holds", {"b": "holds"}),
        (Account(["a"], [WRONG._replace(excuse=HAZARD), WRONG]), "violated", {"a": "violated"}),
        (Account(["a"], [accept(WRONG, "a-1")]), "holds", {"a": "holds"}),
        (Account(["a", "b"], gaps=[Gap(GapKind.LIMIT, "", ("a",))]), "unknown", {"a": "unknown", "b": "holds"}),
        (Account(["a", "b"], [WRONG], [Gap(GapKind.LIMIT, "")]), "violated", {"a": "violated", "b": "unknown"}),
        (Account(["a", "b"], [WRONG], [Gap(GapKind.STOPPED, "")]), "violated", {"a": "violated"}),
    ],
)
def test_verdicts(account, verdict, properties):
    decision = decide(account)
    assert (decision.verdict, decision.properties) == (verdict, properties)


names = st.sampled_from("abc")
findings = st.builds(
    Finding,
    names,
    st.just(""),
    excuse=st.sampled_from([None, HAZARD, accept(WRONG, "").excuse]),
    objects=st.just(()),
    evidence=st.just(()),
)
gaps = st.builds(Gap, st.sampled_from(GapKind), st.just("why"), st.none() | st.lists(names, max_size=2).map(tuple))
accounts = st.builds(
    Account, st.lists(names), st.lists(findings, max_size=2), st.lists(gaps, max_size=2), st.dictionaries(names, st.just("why"))
)


@settings(derandomize=True, max_examples=60)
@given(accounts, accounts)
def test_further_work_undoes_no_finding_and_no_gap(account, further):
    before = decide(account)
    had_gaps = bool(account.gaps)
    account.extend(further)
    after = decide(account)
    assert {finding.property for finding in before.violations} <= {
        name for name, verdict in after.properties.items() if verdict is Verdict.VIOLATED
    }
    if before.violations or had_gaps:
        assert after.verdict is not Verdict.HOLDS
    assert decide(restore_account(after.make_result("", "check"))).verdict is after.verdict


@pytest.mark.parametrize(
    ("finding", "version", "lost", "fits"),
    [
        (WRONG, (1, 34, 3), ["node-1"], True),
        (WRONG, (1, 30), ["node-1"], True),
        (WRONG, (1, 34, 3), ["node-2"], False),
        (WRONG, (1, 37, 0), ["node-1"], False),
        (WRONG, (1, 29, 9), ["node-1"], False),
        (WRONG, None, ["node-1"], False),
        (WRONG._replace(property="b"), (1, 34), ["node-1"], False),
        (WRONG._replace(objects=()), (1, 34), ["node-1"], False),
    ],
)
def test_an_excuse_needs_its_property_release_and_object(finding, version, lost, fits):
    assert (apply_excuses(finding, [HAZARD], version, lost).excuse is HAZARD) == fits


LIMIT = Demand(DemandKind.LIMIT, "api-writes", "no failure was compared with api-writes", "name a failure")


def test_a_demand_holds_only_if_some_work_has_used_it():
    assert decide(Account(["a"], demands=[LIMIT], used={Demand(DemandKind.LIMIT, "api-writes")})).verdict == "holds"
    decision = decide(Account(["a"], demands=[LIMIT], used={Demand(DemandKind.FILE, "api-writes")}))
    assert (decision.verdict, decision.properties) == ("unknown", {"a": "holds"})
    assert decision.explain() == "no failure was compared with api-writes; name a failure"


@settings(derandomize=True, max_examples=60)
@given(accounts)
def test_no_acceptance_covers_an_unused_demand(account):
    account.demands.append(LIMIT)
    restored = restore_account(decide(account).make_result("input", "check"))
    restored.findings = [accept(finding, "known") for finding in restored.findings]
    restored.gaps = []
    assert decide(restored).explain().startswith(LIMIT.problem)


def test_a_demand_for_several_inputs_needs_only_one_that_uses_it():
    idle = decide(Account(["a"])).make_result("first", "check")
    using = decide(Account(["a"], used={LIMIT})).make_result("second", "check")
    assert report_unmet([LIMIT], [idle, using]) == []
    assert [(result.subject, result.verdict) for result in report_unmet([LIMIT, LIMIT], [idle])] == [("api-writes", "unknown")]
    assert [add_demands(result, [LIMIT]).verdict for result in (idle, using)] == ["unknown", "holds"]


CASES = [Demand(DemandKind.CASE, f"job-{number}") for number in range(6)]


@settings(derandomize=True, max_examples=60)
@given(st.sets(st.sampled_from(CASES)), st.sets(st.sampled_from(CASES)))
def test_a_pass_needs_each_subject_checked_or_excused(used, excused):
    result = decide(Account(["a"], demands=[*CASES], used=used, excused=excused)).make_result("corpus", "check")
    assert bool(result) == (used | excused == {*CASES})
    assert result.details.subjects == {"case": SubjectCount(6, len(used - excused), len(excused))}
    again = decide(restore_account(result)).make_result("corpus", "check")
    assert (again.verdict, again.details.subjects) == (result.verdict, result.details.subjects)


def test_many_unchecked_subjects_are_one_gap():
    [gap] = decide(Account(["a"], demands=[*CASES], used={CASES[0]})).gaps
    assert gap.reason.startswith("5 cases were not checked: job-1, job-2, job-3 and 2 more; ")


def test_what_the_user_has_named_has_no_excuse():
    assert decide(Account(["a"], demands=[LIMIT], excused={LIMIT})).verdict == "unknown"
