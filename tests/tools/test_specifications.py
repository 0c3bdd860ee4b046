"""The pages of the site state the claims and assumptions of the specifications, and `kubeproof spec` has the rest."""

import re
import tomllib
from dataclasses import replace

import pytest

from kubeproof.conformance.proofs.chain import list_hypotheses, list_links
from kubeproof.conformance.proofs.describe import describe_specification
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.models import catalogue
from kubeproof.models.logic import Element, Formula, Specification, forall
from tests.models.lock import build
from tools.manual.evidence import list_evidence_rows, list_reason_rows
from tools.manual.specifications import REFINEMENTS, index, page

pytestmark = pytest.mark.fast


def test_the_coverage_of_a_refinement_is_on_the_page_of_its_specification() -> None:
    texts = tomllib.loads(REFINEMENTS.read_text())
    assert texts.keys() <= {*catalogue.NAMES}
    assert texts["election"].strip() in page(catalogue.load("election"))


@pytest.mark.parametrize("name", ["job", "election"])
def test_a_page_and_those_below_it_state_each_assumption(name: str) -> None:
    spec = catalogue.load(name)
    below = [link.lower for link in list_links(spec)]
    told = "\n".join(block for each in (spec, *below) for block in page(each))
    for claim in select_targets(spec, None):
        assert claim.sentence in told
        assert all(hypothesis.sentence in told for hypothesis in list_hypotheses(spec, claim))
    assert "The model follows the released Kubernetes." not in "\n".join(page(spec)).splitlines()


def test_the_text_of_a_specification_tells_everything() -> None:
    spec = build()
    told = "\n".join(describe_specification(spec))
    guards = [guard for action in spec.actions.values() for guard in action.guards]
    for name in (
        *spec.actions,
        *guards,
        *spec.properties,
        *spec.axioms,
        *spec.lemmas,
        *spec.mutants,
        *spec.witnesses,
        *spec.redundant,
    ):
        assert re.search(rf"\b{name.rpartition('.')[2]}\b", told), name
    sentences = [
        *(each.sentence for each in spec.properties.values()),
        *(each.sentence for each in spec.mutants.values()),
        *(each.sentence for each in spec.witnesses.values()),
        *spec.redundant.values(),
        *(each.says for each in spec.symbols),
        *(each.says for each in spec.actions.values()),
    ]
    assert all(each in told for each in (spec.sentence, *sentences))


class Place(Element):
    """A place in a row."""


def test_an_obligation_outside_epr_is_told_with_its_reason() -> None:
    spec = Specification("row", "A row | without an end.", (Place,), universes=({"place": 1},))
    following = spec.function("following", Place, to=Place, rigid=True)
    full = spec.relation("full", Place)
    spec.init("full", forall(Place, lambda p: full(p)))

    @spec.invariant
    def next_is_full(p: Place) -> Formula:
        return full(following(p))

    assert "| [row](row.md) | A row \\| without an end. |" in "\n".join(index([spec]))
    spec.leaves_epr("next_is_full", "rows go on")
    assert "EPR\n  next_is_full: rows go on" in "\n".join(describe_specification(spec))


def test_what_has_no_real_trace_is_shown_as_open():
    spec = replace(catalogue.load("availability"), name="untraced")
    [row] = list_evidence_rows([spec])
    assert row[-2:] == ("0 of 10 (10 open)", "0 of 3 (3 open)")
    assert [*list_reason_rows([spec])] == [("`untraced`", "all", "**Not covered, and no reason is known.**")]
