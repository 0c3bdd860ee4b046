"""The times that a search gives for its hazards, just below and just above, on the released components."""

import pytest

import kubeproof
from kubeproof.conformance.conform.real_replay.control_plane import require_executables
from kubeproof.conformance.conform.real_replay.counterexample import read_counterexample
from kubeproof.conformance.conform.real_replay.lasting import explain_untimed
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.conform.real_replay.runs import find_lines, find_overcommitment, write_run
from tests.conformance.failover_search.files import (
    describe_plane,
    find_hazards,
    keep_apart,
    make_budget,
    make_workload,
    write_objects,
)

ELECTION = {"leader-elect-renew-deadline": "5s", "leader-elect-retry-period": "100ms"}
FLAGS = {
    "kube-controller-manager": ELECTION | {"leader-elect-lease-duration": "8s", "node-monitor-grace-period": "16s"},
    "kube-scheduler": ELECTION | {"leader-elect-lease-duration": "11s"},
}
CASES = {
    "pause": ("more_pods", 7, "rollout", [make_workload("Deployment", "web", 1)]),
    "partition": ("broken_anti_affinity", 10, "creation", [make_workload("Deployment", "web", 2, keep_apart("web"))]),
    "node": ("exceeded_budget", 6, "eviction", [make_workload("ReplicaSet", "web", 2), make_budget("web", minAvailable=1)]),
}


@pytest.mark.slow
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize("fault", CASES)
def test_a_fault_does_its_harm_only_above_the_stated_time(fault, tmp_path):
    try:
        require_executables()
    except InvalidInput as missing:
        pytest.skip(str(missing))
    id_, seconds, activity, objects = CASES[fault]
    files = describe_plane(tmp_path, flags=FLAGS), write_objects(tmp_path / "app.yaml", *objects)
    # A new scheduler of 1.34 may also list from a server that lags, which cannot be replayed.
    hazard = find_hazards(files, f"fault={fault}", f"workload={activity}", "release=1.35")[id_]
    assert [cause.seconds for cause in hazard.answer.causes] == [seconds]
    below = kubeproof.replay(hazard.run, real=True, lasting=f"{seconds - 0.5}s")
    above = kubeproof.replay(hazard.run, real=True, lasting=f"{seconds + 1}s")
    print(below.message, above.message, sep="\n")
    assert (below.verdict, above.verdict) == ("holds", "violated")
    assert below.message.endswith(f"after {seconds - 0.5} s")


def test_only_a_fault_with_a_timer_can_last(tmp_path):
    paused = read_counterexample(write_run(tmp_path / "a.ndjson", find_overcommitment()), Limits())
    assert explain_untimed(paused.violated, paused.steps) is None
    lost = read_counterexample(write_run(tmp_path / "b.ndjson", find_lines("more_pods", "fault=apiserver")), Limits())
    assert "needs a Run with one pause" in explain_untimed(lost.violated, lost.steps)


@pytest.mark.parametrize(("real", "lasting"), [(False, "5s"), (True, "soon"), (True, "-1s")])
def test_a_bad_duration_is_rejected(real, lasting):
    with pytest.raises(InvalidInput, match="lasting"):
        kubeproof.replay("run.ndjson", real=real, lasting=lasting)
