"""A theorem that relies on another holds only if that one does, says enough, and its inputs stop changing."""

from dataclasses import replace

import pytest

from kubeproof.conformance.proofs.prove import _list_tasks
from kubeproof.models import replica_set as inner
from kubeproof.models.logic import FALSE, Action, LanguageError
from kubeproof.models.logic.composition import connect
from kubeproof.models.logic.counterexamples import InSmallUniverses
from kubeproof.models.logic.obligations import names_below, obligation
from kubeproof.models.logic.specification import Mutant
from kubeproof.models.logic.text import text
from kubeproof.models.surge import state as outer

INPUTS = [(inner.replicas(), outer.size)]
OUTPUTS = [(inner.pods(), outer.n_active)]
KEPT = inner.replica_set.theorems["replicas_recover"]


def connect_to(theorem=KEPT, inputs=INPUTS, outputs=OUTPUTS):
    spec = replace(inner.replica_set, theorems={theorem.name: theorem})
    return connect(spec, theorem.name, outer.ReplicaSet, inputs, outputs)


def test_a_rollout_rests_on_all_obligations_of_the_replica_set():
    tasks = _list_tasks(outer.surge, outer.surge.theorems["rollout_ends"])
    assert [task.obligation for task in tasks if task.spec == "replica_set"] == names_below(inner.replica_set, KEPT)
    assert ("surge", "drives resize: replica_sets_converge") in tasks


def test_the_assumption_is_the_inner_conclusion_and_no_stronger():
    part, conclusion = connect_to()
    _, weaker = connect_to(replace(KEPT, goal=inner.pods() <= inner.replicas()))
    assumed = outer.surge.theorems["rollout_ends"].assumptions.stable["replica_sets_converge"].formula
    assert part.driven == ("scale_up", "scale_down")
    assert text(assumed) == text(conclusion) != text(weaker)


def test_the_inputs_stop_without_the_help_of_the_conclusion():
    assert "replica_sets_converge" not in outer.surge.theorems["replica_sets_converge"].assumptions.stable


def test_a_deployment_that_resizes_for_ever_discharges_nothing():
    def wobble(do: Action, o: outer.ReplicaSet):
        do.assign(outer.size, (o,), outer.size(o) + 1)

    wrong = outer.surge.mutated(Mutant("wobbles", "", "", actions=(Action.declared_by(wobble),)))
    premise = obligation(wrong, "drives wobble: replica_sets_converge")
    assert InSmallUniverses(wrong, wrong.universes).search([premise], 60) is not None


def test_a_goal_about_more_than_the_interface_is_refused():
    with pytest.raises(LanguageError, match="only of its inputs and outputs"):
        connect_to(outputs=[])


def test_an_input_that_the_instance_changes_by_itself_is_refused():
    with pytest.raises(LanguageError, match="changes an input, so it must be a fault"):
        connect_to(inputs=INPUTS + OUTPUTS, outputs=[])


def test_a_deployment_whose_pods_are_never_created_discharges_nothing():
    def create_pod(do: Action, p: outer.Pod):
        do.require(FALSE, "never")
        do.add(outer.active, p)

    wrong = outer.surge.mutated(Mutant("idle", "", "", actions=(Action.declared_by(create_pod),)))
    assert InSmallUniverses(wrong, wrong.universes).search([obligation(wrong, "produces: replica_sets_converge")], 60) is not None
