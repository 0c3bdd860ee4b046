"""`kubeproof explore SCRIPT --refines DESIGN.py`."""

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore

HAZARD = '@design.hazard(cause="Its cache may lag.", advice="Suspend it early.")\n'
CLEAN = """
@design.controller
def delete(do):
    do.delete(do.get(Job, owner=do.get(CronJob)))
"""
CRON = f'''from kubeproof.spec import Design, Name
design = Design("cron", sender="system:serviceaccount:kube-system:cronjob-controller")
CronJob = design.kind("CronJob", users=["create"], resource="cronjobs.batch")
CronJob.field("suspend", bool, "spec.suspend", users=["create", "update"])
Job = design.kind("Job", owner=CronJob, users=["create"], resource="jobs.batch")

@design.controller
def start(do):
    do.create(Job, name=do.any(Name), owner=do.get(CronJob, suspend=False))
{CLEAN}
{HAZARD}@design.on_create
def none_while_suspended(job: Job):
    """A suspended CronJob starts no Job."""
    return ~CronJob.exists(uid=job.owner, suspend=True)
'''
RESUMED = "scripted-late-cron-job"
"""It has no fault, and its CronJob is suspended only at the start."""


@pytest.fixture
def refine(tmp_path):
    def refine(source, scenario=RESUMED, settings=(), forbids=()):
        (tmp_path / "cron.py").write_text(source)
        return explore(scenario, settings, Limits(), How(refines=(str(tmp_path / "cron.py"),), forbids=forbids))

    return refine


def test_a_script_that_takes_each_decision_passes(refine):
    result = refine(CRON)
    (counts,) = result.details.refines.values()
    assert (result.verdict, result.details.properties["none_while_suspended"]) == (Verdict.HOLDS, Verdict.HOLDS)
    assert all(counts.actions[name] for name in ("start", "delete"))


@pytest.mark.parametrize(
    ("old", "new", "cause", "last"),
    [
        (CLEAN, "", "no decision of a controller deletes a Job", "deletes Job"),
        ("suspend=False", "suspend=True", "its guards hold only for outdated objects", "creates Job"),
        ("suspend=False", "suspend=False, live=True", "has sent no get or list", "creates Job"),
    ],
    ids=["no decision", "outdated guard", "no live read"],
)
def test_a_write_that_the_design_lacks_ends_the_counterexample(refine, old, new, cause, last):
    result = refine(CRON.replace(old, new))
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "follows_specification")
    assert cause in result.message
    assert f"cronjob-controller {last}" in result.details.violation.sentences[-1]


def test_a_hazard_fails_only_if_it_is_forbidden_or_needs_no_fault(refine):
    delayed = "scripted-cron-job", ["crashes=false"]
    result = refine(CRON, *delayed)
    (hazard,) = result.details.observable
    assert (result.verdict, hazard.id) == (Verdict.HOLDS, "none_while_suspended")
    assert any("on cronjobs is delayed" in step for step in hazard.sentences)
    assert refine(CRON, *delayed, ("none_while_suspended",)).verdict is Verdict.VIOLATED
    other = refine(CRON.replace("hazard(cause", 'hazard(when=["error"], cause'), *delayed)
    assert (other.verdict, '"error"' in other.message) == (Verdict.VIOLATED, True)
    assert "no fault explains this" in refine(CRON.replace("suspend=True)", "suspend=False)")).message


def test_an_empty_pass_is_unknown(refine):
    untaken = refine(
        CRON + CLEAN.replace("def delete", "def sweep").replace("owner=do.get(CronJob)", "owner=do.removed(CronJob)")
    )
    assert (untaken.verdict, "never takes sweep" in untaken.message) == (Verdict.UNKNOWN, True)
    field = 'CronJob.field("zoned", bool, "spec.timeZone", users=["create"])\nJob = '
    unset = refine(CRON.replace("\nJob = ", f"\n{field}").replace("suspend=True)", "zoned=True)"))
    assert (unset.verdict, "never sets cronjob.zoned" in unset.message) == (Verdict.UNKNOWN, True)


def test_no_goal_is_violated_because_a_script_lacks_the_controller(refine):
    with pytest.raises(InvalidInput, match=r"expected a script that runs .*:cronjob-controller"):
        refine(CRON, "scripted-adoption")


def test_only_a_script_is_checked_against_a_design(refine):
    with pytest.raises(InvalidInput, match="expected a scenario such as scripted-cron-job"):
        refine(CRON, "raft-crash")
