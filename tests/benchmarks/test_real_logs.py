"""The grammar of benchmarks/real_logs, and a short recording on the real components."""

import json
import shutil

import pytest

from benchmarks.real_logs.alarms import check_recording
from benchmarks.real_logs.recording import record
from kubeproof.conformance.conform.generated.grammar import build_strategy
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.run.results.verdict import Verdict
from tools.real_cluster.plans import crashes_manager, load_unusual_families


def test_all_moves_have_their_parts():
    for family in load_unusual_families():
        for move in family.moves:
            build_strategy(family, move).validate()


@pytest.mark.parametrize(
    ("version", "limit", "crashes"),
    [("v1.31.4", -1, True), ("v1.31.4", 0, False), ("v1.31.14", -1, False), ("v1.32.0", -1, True)],
)
def test_a_step_is_left_out_only_for_the_releases_that_it_crashes(version, limit, crashes):
    step = Step("patch", {"kind": "StatefulSet", "spec": {"revisionHistoryLimit": limit}})
    assert crashes_manager(step, version) is crashes


@pytest.mark.slow
@pytest.mark.skipif(not all(map(shutil.which, ("etcd", "kube-apiserver", "kubectl"))), reason="needs the real Kubernetes")
def test_a_short_recording_raises_no_alarm(tmp_path):
    folder = tmp_path / "1"
    record(folder, [family for family in load_unusual_families() if family.name == "deployment"], seed=1, plan_count=3, steps=2)
    assert json.loads((folder / "recording.json").read_text())["steps"] >= 3
    assert check_recording(folder, seed=1, cuts=3).keys() <= {Verdict.HOLDS, Verdict.UNKNOWN}
