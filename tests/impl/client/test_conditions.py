"""Conditions follow the conventions of Kubernetes' API."""

import pytest

from kubeproof.impl.client.conditions import Condition, has_condition, observe_generation, with_conditions
from kubeproof.impl.release import DEFAULT_RELEASE, Release

pytestmark = pytest.mark.fast

READY = {"type": "Ready", "status": "True"}
OTHER = {"type": "Other", "status": "False"}
OLD, NEW = {"lastTransitionTime": "then"}, {"lastTransitionTime": "now"}


@pytest.mark.parametrize(("type_", "holds"), [("Ready", True), ("Other", False), ("Absent", False)])
def test_only_a_true_condition_holds(type_, holds):
    assert has_condition({"status": {"conditions": [OTHER, READY]}}, type_) == holds


@pytest.mark.parametrize(
    ("old", "reason", "new"),
    [
        ([], "", READY | NEW),
        ([READY | {"lastProbeTime": "then"}], "", READY | {"lastProbeTime": "then"}),
        ([READY | OLD], "Why", READY | OLD | {"reason": "Why"}),
        ([READY], "Why", READY | NEW | {"reason": "Why"}),
        ([READY | OLD | {"status": "False"}], "", READY | NEW),
    ],
)
def test_the_time_of_a_transition_changes_only_with_the_status(old, reason, new):
    value = with_conditions({"status": {"conditions": [OTHER, *old]}}, [Condition("Ready", "True", reason)], "now")
    assert value["status"]["conditions"] == [OTHER, new]


def test_only_the_first_condition_of_a_type_is_changed():
    value = with_conditions({"status": {"conditions": [OTHER, OTHER]}}, [Condition("Other", "True")], "now")
    assert value["status"]["conditions"] == [OTHER | NEW | {"status": "True"}, OTHER]


@pytest.mark.parametrize(
    ("release", "generation", "field"),
    [(DEFAULT_RELEASE, 2, {"observedGeneration": 2}), (DEFAULT_RELEASE, None, {}), (Release.V1_32, 2, {})],
)
def test_the_generation_of_a_pod_is_observed_by_later_releases(release, generation, field):
    assert observe_generation(release, {"metadata": {"generation": generation}}) == field
