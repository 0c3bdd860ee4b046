"""A fix of the table is tested only if no other row gets worse, and the quick search finds no further hazard that lasts."""

import pytest

from kubeproof.conformance.outages.advice import hazards
from kubeproof.conformance.outages.advice.worsening import find_worsening
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.workload_reduction.survey import ReachedHazard, Survey
from tests.conformance.outages.clusters import KEEPING, check, make_workload, make_zones, read


def test_an_outage_that_was_too_long_must_not_become_permanent(tmp_path):
    keys = {"failures": ["silent_machine"], "require": {"api-writes": "5s"}}
    slow = read(tmp_path, endpoint=KEEPING, **keys)
    single = read(tmp_path, endpoint="single", **keys)
    assert "may then never end" in find_worsening(slow, single, Limits())
    assert find_worsening(slow, slow, Limits()) == ""


def test_an_outage_with_a_doubtful_bound_is_not_said_to_be_endless(tmp_path):
    keys = {"failures": ["silent_machine"], "endpoint": KEEPING}
    sentence = find_worsening(read(tmp_path, **keys), read(tmp_path, release="1.18", **keys), Limits())
    assert "then has no known maximum if" in sentence


def test_a_longer_lease_must_not_let_the_jobs_of_a_cron_job_overlap(tmp_path, monkeypatch):
    template = make_workload(restartPolicy="Never")["spec"]["template"]
    job = {"spec": {"activeDeadlineSeconds": 600, "template": template}}
    cron = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "report"}}
    cron["spec"] = {"schedule": "*/30 * * * *", "concurrencyPolicy": "Forbid", "jobTemplate": job}
    usual = read(tmp_path, [cron], failures=["crash"])
    longer = read(tmp_path, [cron], failures=["crash"], flags={"kube-controller-manager": {"leader-elect-lease-duration": "1h"}})
    surveys = {id(spec): hazards.survey_workloads(spec, spec.list_failures(1), Limits()) for spec in (usual, longer)}
    monkeypatch.setattr(hazards, "survey_workloads", lambda spec, *_: surveys[id(spec)])  # Both directions need both.
    assert find_worsening(usual, longer, Limits()) == "CronJob report then has the hazard concurrent_jobs"
    assert find_worsening(longer, usual, Limits()) == ""


@pytest.mark.parametrize(("hazard", "is_tested"), [("broken_anti_affinity", False), ("more_pods", True)])
def test_more_machines_are_a_tested_fix_unless_they_add_a_lasting_hazard(tmp_path, monkeypatch, hazard, is_tested):
    def survey(owners, *_, has_standbys):
        return Survey([ReachedHazard(hazard, owners[0], "creation", 2, "partition")] if has_standbys else [])

    monkeypatch.setattr(hazards, "survey_hazards", survey)
    [row] = check(tmp_path, [make_workload()], zones=make_zones(1), failures=["machine_loss"])
    [excess] = [excess for excess in row.details.excesses if excess.property == "api-writes"]
    drawbacks = " ".join(remedy.drawback for remedy in excess.remedies)
    assert excess.is_tested == is_tested
    assert "you then pay for more machines" in drawbacks
    assert (f"Deployment web then has the hazard {hazard}" in drawbacks) != is_tested


def test_a_fix_that_changes_nothing_that_the_search_reads_needs_no_search(tmp_path, monkeypatch):
    monkeypatch.delattr(hazards, "survey_hazards")
    [row] = check(tmp_path, [make_workload()], endpoint=KEEPING, failures=["silent_machine"], require={"api-writes": "30s"})
    assert [excess.is_tested for excess in row.details.excesses] == [True]
