"""A property that needs a fix which Kubernetes lacks is not reported as holding."""

from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore_scenario
from kubeproof.conformance.scenarios.scenario import load


def test_a_property_that_the_release_violates_does_not_hold(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    scenario = load("cluster-taint")
    fixed = explore_scenario("cluster-taint", scenario, Limits())
    assert fixed.verdict is Verdict.HOLDS
    assert (
        "real Kubernetes can violate it through its bug unseen_taints_stay" in fixed.details["not_judged"]["evicted_for_a_reason"]
    )
    scenario.bugs = [scenario.options["without"]]
    assert explore_scenario("cluster-taint", scenario, Limits()).property == "evicted_for_a_reason"
