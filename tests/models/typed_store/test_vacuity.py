"""A property that could not have failed is no pass in any shape, and one that rests on a guard is."""

from dataclasses import replace

import pytest

from kubeproof.conformance.commands.prove.failures import list_failures
from kubeproof.conformance.proofs.custom import prove_file
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models.typed_store import verification

pytestmark = pytest.mark.long

DESIGN = """from kubeproof.spec import Design
design = Design("tokens")
Token = design.value("Token")
Lock = design.kind("Lock")
Account = design.kind("Account", users=["create"])
for name in ("token", "secret", "copy", "phase"):
    Account.field(name, Token)
Account.field("ready", bool)
@design.controller
def issue(do):
    account = do.get(Account, token=None)
    do.update(account, token=do.any(Token), copy=account.secret, phase="issued", ready=True)
"""
VACUOUS = [
    ("invariant", "~(a.secret.is_set & (a.secret == b.secret) & (a != b))", "nothing sets Account.secret"),
    ("invariant", "a.copy == b.copy", "nothing sets Account.copy"),
    ("invariant", "a.phase != 'isued'", 'nothing sets Account.phase to "isued"'),
    ("invariant", "~Account.past.exists(deleting=True)", "nothing deletes any Account"),
    ("invariant", "a.ready >> ~Lock.exists()", "nothing creates any Lock"),
    ("invariant", "(a.name == b.name) >> (a == b)", "the API server ensures"),
    ("invariant", "b.ready | ~(a.ready & ~a.token.is_set)", "no run has objects"),
    ("invariant", "((a.ready & ~a.token.is_set) >> b.ready) & ((a.ready & ~a.phase.is_set) >> ~b.ready)", "no run has objects"),
    ("on_update", "a.secret.is_set >> (b.secret == a.secret)", "nothing sets Account.secret"),
    ("on_update", "a.name == b.name", "the API server ensures"),
    ("on_update", "(a.ready & ~a.token.is_set) >> (b.token == a.token)", "no run has objects"),
]
EARNED = [
    ("invariant", "~(a.ready & ~a.token.is_set)"),
    ("invariant", "a.ready >> (a.token.is_set & (a.phase == 'issued'))"),
    ("on_update", "a.token.is_set >> (b.token == a.token)"),
]


@pytest.fixture
def prove(tmp_path, monkeypatch):
    monkeypatch.setattr(verification, "GLANCE", verification.GLANCE._replace(writes=3))

    def prove(decorator, condition):
        claim = f"@design.{decorator}\ndef claim(a: Account, b: Account):\n    return {condition}\n"
        (tmp_path / "design.py").write_text(DESIGN + claim)
        return prove_file(str(tmp_path / "design.py"), "claim", ProofOptions(), Limits())[0]

    return prove


@pytest.mark.parametrize(("decorator", "condition", "reason"), VACUOUS)
def test_a_property_that_could_not_have_failed_is_unknown(prove, decorator, condition, reason):
    result = prove(decorator, condition)
    assert result.verdict is Verdict.UNKNOWN
    assert reason in result.message
    [problem] = list_failures([replace(result, message="any other words")], (), ())
    assert problem.sentence.endswith("could not have failed, so its proof shows nothing")


@pytest.mark.parametrize(("decorator", "condition"), EARNED)
def test_a_property_that_rests_on_the_controller_holds(prove, decorator, condition):
    assert prove(decorator, condition).verdict is Verdict.HOLDS
