"""The typed store has each run of api.py and of the shared environment."""

from dataclasses import replace

import pytest

from kubeproof.models.logic.obligations import all_names
from kubeproof.models.logic.prover import Prover, Task
from kubeproof.models.logic.unbounded import Status
from tests.models.typed_store.soundness import on_api, on_environment


def list_unproven(spec, names):
    prover = Prover({spec.name: spec}, {}, False, None)
    return [name for name in names if prover(Task(spec.name, name)).status is not Status.PROVED]


@pytest.mark.parametrize("spec", [on_api, on_environment], ids=["api", "environment"])
def test_each_step_below_is_one_of_the_typed_store(spec):
    assert list_unproven(spec, all_names(spec)) == []


@pytest.mark.parametrize(
    ("spec", "action", "guard", "claim"),
    [
        (on_api, "create", "name_is_free", "write_creates_or_replaces"),
        (on_api, "update", "resource_version", "write_replaces_what_was_read"),
        (on_environment, "decide", "has_read", "requests_rest_on_the_past"),
    ],
    ids=["name", "version", "read"],
)
def test_a_layer_without_a_guard_has_other_steps(spec, action, guard, claim):
    weaker = replace(spec, actions={**spec.actions, action: spec.actions[action].without_guard(guard)})
    prover = Prover({spec.name: weaker}, {}, False, None)
    assert prover(Task(spec.name, f"{action}: {claim}")).status is Status.REFUTED
