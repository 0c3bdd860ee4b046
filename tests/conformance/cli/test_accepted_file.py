"""What `--update-accepted` removes, and what becomes of a key that would accept too much, for any engine."""

import tomllib

import pytest

from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.report.features import diagnose_acceptance
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import make_key, note_tested, omit_accepted, reject_wide_key

pytestmark = pytest.mark.fast

FILE = '"same: job" = "ticket 1"\n"same: deployment" = "ticket 2"\n'


def judge(path, account, *, updates=True):
    """Return the result of an engine that has tested only Jobs, and whose keys were once the bare property."""

    def check(subject, _):
        note_tested(lambda key: key == "same: job")
        for finding in account.findings:
            reject_wide_key(finding.property, make_key(finding))
        omit_accepted(account)
        return decide(account).make_result(subject, "check")

    [job] = add_acceptance([Job("check", "input", check)], str(path), updates=updates)
    return job.judge("input", Limits())


@pytest.mark.parametrize(
    ("gaps", "left"),
    [
        ([], ["same: deployment"]),
        ([Gap(GapKind.LIMIT, "late", ("other",))], ["same: deployment"]),
        ([Gap(GapKind.LIMIT, "late", ("same",))], ["same: job", "same: deployment"]),
        ([Gap(GapKind.LIMIT, "late")], ["same: job", "same: deployment"]),
    ],
)
def test_an_update_removes_only_what_the_run_would_have_shown_and_keeps_each_reason(gaps, left, tmp_path):
    path = tmp_path / "accepted.toml"
    path.write_text(FILE)
    judge(path, Account(["same"], gaps=gaps))
    assert [*tomllib.loads(path.read_text())] == left
    assert all(line in path.read_text() for line in FILE.splitlines())


def test_a_wide_key_accepts_nothing_and_an_update_gives_its_reason_to_the_narrow_one(tmp_path):
    path = tmp_path / "accepted.toml"
    path.write_text('same = "ticket 3"\n')
    findings = [Finding("same", "the Job differs", "job")]
    result = judge(path, Account(findings=[*findings]), updates=False)
    assert result.verdict == "violated"
    [diagnosis] = diagnose_acceptance([result])
    assert 'write "same: job" in its place' in repr(diagnosis.problems)

    judge(path, Account(findings=[*findings]))
    assert tomllib.loads(path.read_text()) == {"same: job": "ticket 3"}
    assert judge(path, Account(findings=[*findings]), updates=False)


def test_the_reason_of_a_wide_key_reaches_the_narrow_keys_of_a_later_update(tmp_path):
    path = tmp_path / "accepted.toml"
    path.write_text('same = "ticket \\"3\\""\n# No longer accepted: a remark\n')
    judge(path, Account(findings=[Finding("same", "the pod differs", "pod")]))
    findings = [Finding("same", "the node differs", "node"), Finding("other", "it is late")]
    assert judge(path, Account(findings=[*findings]), updates=False).verdict == "violated"
    assert judge(path, Account(findings=[*findings])).details.accepted_differences.too_wide == {}
    assert tomllib.loads(path.read_text()) == {"same: pod": 'ticket "3"', "same: node": 'ticket "3"', "other": "it is late"}
