"""The diagnosis of a campaign has the cause of each failure without `-v`."""

import pytest

from kubeproof.conformance.commands.operator.failures import describe_group
from kubeproof.conformance.run.results.details.campaign import FailureGroup
from kubeproof.conformance.run.results.verdict import Verdict


@pytest.mark.parametrize(("property_", "is_shown"), [("no_exit", True), ("same_state", False)])
def test_the_log_explains_an_exit(property_, is_shown):
    log = ["panic: nil map", *["a frame"] * 20, "main.go:7"]
    empty = {name: [] for name in ("faults", "kinds", "writes", "diff", "also", "denied", "timeline")}
    group = FailureGroup("id", Verdict.VIOLATED, property_, "it fails", 1, "a write fails", log=log, replay="", **empty)
    why = describe_group(group, ()).why
    assert ("  panic: nil map" in why, "  main.go:7" in why) == (is_shown, is_shown)
    assert len(why) < 10
