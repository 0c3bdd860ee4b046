"""The limits on the number of findings hide no violation."""

from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Findings, ObjectName, make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import KEPT, MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import HAZARDS, IGNORES_VERSION

FIRST = make_finding("id", ObjectName("pods", "n/a"), "reason")
SECOND = make_finding("id", ObjectName("pods", "n/b"), "reason")


def test_a_frequent_hazard_hides_no_other_violation():
    findings = Findings(Audited(), HAZARDS)
    for finding in [FIRST._replace(excuse=HAZARDS[IGNORES_VERSION])] * MAX_SUSPECTED + [FIRST]:
        findings.add(finding)
    findings.finish()
    assert [finding.code for finding in findings.found["id"]] == [IGNORES_VERSION] * KEPT + [""]


def test_in_a_test_one_object_hides_no_other():
    findings = Findings(Audited(is_test=True))
    for finding in [FIRST] * MAX_SUSPECTED + [SECOND]:
        findings.add(finding)
    findings.finish()
    assert findings.found["id"] == [FIRST] * KEPT + [SECOND]


def withdraw(count):
    findings = Findings(Audited())
    refutations = []
    for _ in range(count):
        findings.add(FIRST, lambda: not refutations)
    findings.add(SECOND)
    refutations.append("the clocks differ")
    findings.finish()
    return findings


def test_withdrawn_findings_hide_no_certain_one():
    assert withdraw(KEPT).found["id"] == [SECOND]
    assert withdraw(MAX_SUSPECTED).overflowed == ["id"]


def test_an_interruption_keeps_only_what_no_later_line_can_refute():
    findings = Findings(Audited())
    findings.add(FIRST, lambda: True)
    findings.add(SECOND)
    findings.abort()
    assert findings.found["id"] == [SECOND]
