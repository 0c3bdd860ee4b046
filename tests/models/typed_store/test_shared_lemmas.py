"""The variants of a design share the proofs of a kind's lemmas, unless something that these rest on has changed."""

from dataclasses import replace

import pytest

from kubeproof.conformance.proofs.custom import prove_file
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof import induction
from kubeproof.models.typed_store.proof.induction import Prover, share_lemmas
from kubeproof.models.typed_store.proof.lemmas import Store
from kubeproof.models.typed_store.verification import QUICK
from tests.models.typed_store.variants import load

SOURCE = """from kubeproof.spec import Design
design = Design("disks")
Pool = design.kind("Pool", users=["create"])
Disk = design.kind("Disk", users=["create"])
Disk.field("used", bool)

@design.controller
def use(do):
    do.get(Pool)
    do.patch(do.get(Disk, used=False), used=True)

@design.on_update
def stays_used(old: Disk, new: Disk):
    return old.used >> new.used
"""
RELEASE = """
@design.user
def release(do):
    do.update(do.get(Disk), used=False)
"""
USED_ONCE = """
@design.on_update
def is_used_once(old: Disk, new: Disk):
    return ~old.used
"""


@pytest.fixture
def denied(monkeypatch):
    """The name of a kind for each time that its lemmas are proven."""
    kinds = []
    deny = Store.deny

    def count(store, query, kind):
        kinds.append(kind.label)
        deny(store, query, kind)

    monkeypatch.setattr(Store, "deny", count)
    return kinds


def prove(outline, decisions, *on_proof):
    (claim,) = outline.properties
    return Prover(Outline(outline.kinds, decisions, [claim]), *on_proof).prove([claim], QUICK)[claim]


def test_a_variant_proves_only_the_lemmas_of_the_kinds_whose_writers_differ(denied):
    outline = Outline.of(load(SOURCE))
    with share_lemmas():
        first = prove(outline, outline.decisions)
        assert first.is_complete
        assert prove(outline, outline.decisions) == first
        assert denied == ["Pool", "Disk"]
        assert prove(outline, [replace(each) if each.name == "use" else each for each in outline.decisions]) == first
        assert denied == ["Pool", "Disk", "Disk"]


def test_a_lemma_is_proven_again_if_less_is_known_about_another_kind(denied):
    outline = Outline.of(load(SOURCE + RELEASE))
    with share_lemmas():
        prove(outline, [each for each in outline.decisions if each.name != "release"])
        prove(outline, outline.decisions)
    assert denied == ["Pool", "Disk"] * 2


def test_a_second_solver_gets_the_lemmas_that_were_proven_without_it():
    outline = Outline.of(load(SOURCE))
    alone, afterwards = [], []
    prove(outline, outline.decisions, alone.append)
    with share_lemmas():
        prove(outline, outline.decisions)
        prove(outline, outline.decisions, afterwards.append)
    assert len(afterwards) == len(alone) > 1


def test_an_unproven_lemma_is_not_shared(monkeypatch):
    monkeypatch.setattr(induction, "FOR_LEMMAS", induction.FOR_LEMMAS._replace(work=1))
    outline = Outline.of(load(SOURCE))
    with share_lemmas():
        assert not prove(outline, outline.decisions).is_complete
        assert not prove(outline, outline.decisions).is_complete


def test_a_remedy_does_not_prove_the_lemmas_of_other_kinds_again(tmp_path, denied):
    (tmp_path / "design.py").write_text(SOURCE + USED_ONCE)
    _, violated = prove_file(str(tmp_path / "design.py"), None, ProofOptions(), Limits())
    assert "resourceVersion" in violated.details.remedy.advice
    assert denied.count("Pool") == 1 < denied.count("Disk")
