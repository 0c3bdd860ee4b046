"""A request of a script's setup that the reference wrongly rejects is a violation."""

from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.systems.kubernetes.scripted.execution import SETUP
from tests.conformance.systems.kubernetes.scripted.planting import plant

REJECTING = 'user = context.user\n    if request.headers.get("user-agent") == "user": raise ApiError(403, "Forbidden", "no")'
"""It rejects the requests of the user, and serves those of the components."""


@pytest.mark.parametrize("scenario", ["scripted-full-quotas", "scripted-replica-set", "worlds-capacity"])
def test_a_rejected_setup_is_reported_and_replays(scenario: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with plant("apiserver/server.py", "user = acting_user(request, context.user, context.authorizer)", REJECTING):
        result = explore(scenario, (), Limits())
        assert (result.verdict, result.property) == (Verdict.VIOLATED, SETUP)
        assert "expected a success, got the status 403" in result.details["evidence"][-1]["what"]
        assert replay(result.details["counterexample"], Limits()).verdict is Verdict.HOLDS
