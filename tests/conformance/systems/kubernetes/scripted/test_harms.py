"""Each hazard of a script has a sentence that says what goes wrong."""

from kubeproof.conformance.systems.kubernetes.scripted.harms import HARMS
from kubeproof.conformance.systems.kubernetes.scripted.model import BROKEN_BY_ERRORS
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS


def test_the_harms_are_those_of_the_hazards():
    hazards = {rule.id for make in SCRIPTS.values() for rule in make().hazards}
    assert {*HARMS} == {*hazards, *BROKEN_BY_ERRORS}
