"""The designs of real operators that findings links are refuted, and get the remedies that are stated there."""

from pathlib import Path

import pytest

from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.remedies import find_remedy
from kubeproof.models.typed_store.verification import GLANCE, Verification
from tests.models.typed_store.variants import load
from tests.sampling import sample

DESIGNS = Path(__file__).parents[2] / "benchmarks" / "real_operators"
CHANGED = {
    "jobset": ["delete_previous", "delete_active"],
    "metacontroller": ["adopt", "delete_unwanted"],
    "snapshot_controller": ["mark_and_delete", "delete_marked"],
    "trust_manager": ["clean_up", "clean_up_creates"],
}
"""The decisions that all need a precondition."""


def refute(name):
    outline = Outline.of(load((DESIGNS / f"{name}.py").read_text()))
    work = Verification(outline, [])
    work.search(GLANCE)
    return outline, work.runs


@pytest.mark.parametrize("name", sample(["clustersecret", "metallb", "reloader"], quick=["clustersecret"]))
def test_each_property_is_violated(name):
    outline, runs = refute(name)
    assert runs.keys() >= {*outline.properties}


@pytest.mark.parametrize("name", sample(CHANGED, quick=["metacontroller"]))
def test_a_violated_property_is_proven_with_preconditions_in_several_writes(name):
    outline, runs = refute(name)
    (claim,) = outline.properties
    remedy = find_remedy(outline, claim, runs[claim])
    assert remedy.searched is None
    assert [decision for decision in CHANGED[name] if f" {decision} (" not in remedy.advice] == []
