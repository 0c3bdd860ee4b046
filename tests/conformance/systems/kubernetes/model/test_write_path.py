"""The API server refines the theorem itself, and one with a planted mistake does not."""

from contextlib import suppress

import pytest

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.catalogue import load_mappings, load_model_factory
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.refine import refine

KEPT = "stays = strategy.is_kept(value) or "
POLICY = "policy = wanted or next((policy for policy, name in FINALIZERS.items() if name in present), default)"


@pytest.fixture
def plant(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    replaced = []
    yield lambda path, old, new: replaced.extend(apply(Mutation.of(f"impl/apiserver/{path}", old, new)))
    for function, code in replaced:
        function.__code__ = code


def find_rejections(cluster, bugs=()):
    """Return the guards of end_to_end and of api that reject a step."""
    model = load_model_factory("control-plane")(cluster=cluster, bugs=bugs)
    exploration = Exploration(model, Limits())
    with suppress(Broken):
        exploration.run()
    taken = tuple(exploration.taken_steps())
    found = {name: refine(next(load_mappings(name)), model, taken) for name in ("end_to_end", "api")}
    return {f"{name}.{each.why.reason}" for name, refinement in found.items() for each in refinement.refused}


@pytest.mark.parametrize(
    ("cluster", "bugs"),
    [
        ("deletion-policies", []),
        ("new-finalizer", ["deletion_ignores_new_finalizer"]),
        ("last-finalizer", ["last_finalizer_removes_successor"]),
    ],
)
def test_the_release_refines_the_theorem_with_its_exceptions(cluster, bugs):
    assert find_rejections(cluster, bugs) == set()


@pytest.mark.parametrize(
    ("old", "new", "guards"),
    [
        (KEPT, "stays = ", {"end_to_end.send_removal.no_finalizer_remains", "api.delete_by_name.no_finalizer_remains"}),
        (POLICY, "policy = wanted or default", {"end_to_end.send_removal.no_finalizer_remains"}),
    ],
    ids=["all finalizers", "orphan without a policy"],
)
def test_a_deletion_that_ignores_finalizers_is_rejected(plant, old, new, guards):
    plant("deletion.py", old, new)
    assert find_rejections("deletion-policies") == guards
