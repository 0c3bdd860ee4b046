"""The reference breaks each rule about the true state in the plan that ships for it, and only as its hazard says.

The real controller manager does so in the recordings of known_flaws/test_hazards.py.
"""

import json

import pytest

from kubeproof.conformance.conform.known_flaws.scene import excuse_findings
from kubeproof.conformance.conform.reference import make_reference_command
from kubeproof.conformance.conform.tester import add_refinement, list_findings
from kubeproof.conformance.conform.true_state import check_true_state
from kubeproof.conformance.operators.harness.inputs import OperatorTest
from tests.conformance.conform.known_flaws.hazard_runs import load_plan
from tests.conformance.conform.known_flaws.recording import Recording
from tests.conformance.conform.reference_runs import patch, run, workload

RECORDINGS = {
    "claim_modes_limit_nodes": "attachment-modes.no-fault",
    "disks_have_one_node": "attachment-move.pause",
    "no_pod_after_backoff_limit": "job-backoff-limit.freeze",
    "retained_claims_stay": "statefulset-restored-retention.down",
    "scaling_is_in_stored_range": "autoscaler-range.next-step",
}
TIMER_S = 1.1
"""The controllers of Jobs and attachments act a second after some changes."""
RETAIN = patch("StatefulSet", "db", persistentVolumeClaimRetentionPolicy={"whenDeleted": "Retain"})


def list_excuses(name, faults, rule):
    """Return the id of the excuse of each violation of a rule in a run of the reference."""
    plan, hazards = load_plan(name)
    operator = plan.make_operator(make_reference_command(plan.replaces))
    with pytest.importorskip("kubeproof.conformance.operators.harness.runner").Harness(operator) as harness:
        record = add_refinement(harness.run(OperatorTest(faults, timer_s=TIMER_S)), harness.objects, plan.replaces)
    findings = excuse_findings(list_findings(record), [*hazards.values()], operator, harness.objects, record)
    return {finding.excuse and finding.excuse.id for finding in findings if finding.property == rule}


@pytest.mark.parametrize(("rule", "recording"), RECORDINGS.items())
def test_the_reference_has_the_hazard_of_the_release(rule, recording):
    name = recording.partition(".")[0]
    faults = tuple(fault for fault, _ in Recording.load(recording).faults)
    assert list_excuses(name, faults, rule) == {rule}


@pytest.mark.parametrize(("changes", "lost"), [([RETAIN], ["data-db-1"]), ([], [])])
def test_the_claim_of_a_removed_replica_keeps_the_owner_of_a_former_policy(changes, lost):
    claim = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": 1}}}}
    spec = {"replicas": 2, "volumeClaimTemplates": [claim], "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"}}
    steps = [
        patch("StatefulSet", "db", replicas=1),
        *changes,
        {"delete": {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}}},
    ]
    plan = {"replaces": "statefulset-controller", "nodes": 1, "setup": [workload("StatefulSet", "db", **spec)], "steps": steps}
    setup, record, replaces = run(json.dumps(plan))
    checked, findings = check_true_state(setup, record.writes, replaces)
    assert (checked, [finding.objects[0].name for finding in findings]) == ({"retained_claims_stay"}, lost)
    assert check_true_state(setup, record.writes, ["kube-scheduler"]) == (set(), [])


@pytest.mark.parametrize(("failed_indexes", "is_violated"), [("0", True), ("1", False)])
def test_an_index_that_has_failed_for_good_gets_no_pod(failed_indexes, is_violated):
    recording = Recording.load("job-backoff-limit.freeze")
    recording.edit("jobs*", {"spec": {"backoffLimit": 6}}).edit("jobs*", {"status": {"failedIndexes": failed_indexes}}, replica=2)
    assert any(finding.property == "no_pod_after_backoff_limit" for finding in recording.check()) == is_violated
