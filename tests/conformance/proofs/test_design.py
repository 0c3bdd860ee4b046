"""`kubeproof prove` for a design: its results, its page, and one clear line for each mistake in the file."""

import json
from importlib.util import find_spec

import pytest

from kubeproof.conformance.proofs.custom import prove_file
from kubeproof.conformance.proofs.custom_file import import_specification
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models.typed_store import verification
from kubeproof.models.typed_store.proof.queries import Effort
from tests import commands
from tests.models.typed_store.variants import DISKS, EXAMPLES, NEW_FINALIZER, WRONG
from tests.timing import expire_after

HEAD = """from kubeproof.spec import Design, Name
design = Design("tokens")
Token = design.value("Token")
Phase = design.value("Phase", "New", "Done")
Account = design.kind("Account", users=["create"])
Account.field("token", Token)
Account.field("phase", Phase, "status.phase")
"""
ISSUE = """@design.controller
def issue(do):
    account = do.get(Account, token=None)
    do.update(account, token=do.any(Token))
"""
KEPT = """@design.on_update
def token_is_kept(old: Account, new: Account):
    return old.token.is_set >> (new.token == old.token)
"""


@pytest.fixture
def prove(tmp_path):
    def prove(source, limits=None):
        (tmp_path / "design.py").write_text(source)
        return prove_file(str(tmp_path / "design.py"), None, ProofOptions(), limits or Limits())

    return prove


def decide(*lines):
    return "@design.controller\ndef other(do):\n" + "".join(f"    {line}\n" for line in lines)


def claim(condition, parameters="a: Account"):
    return f"@design.invariant\ndef claim({parameters}):\n    return {condition}\n"


def test_a_right_design_holds_and_its_decisions_are_taken(prove):
    kept, decisions = prove(HEAD + ISSUE + KEPT)
    assert (kept.verdict, decisions.verdict) == (Verdict.HOLDS, Verdict.HOLDS)
    assert [each.name for each in kept.details.hypotheses] == ["declared_writes", "one_namespace"]


def test_a_proof_names_the_settings_that_it_takes_for_constants(prove, monkeypatch):
    monkeypatch.setenv("TOKEN", "hunter2")
    kept = prove("import os\n" + HEAD + ISSUE.replace("do.any(Token)", "os.environ['TOKEN']") + KEPT)[0]
    assumption = kept.details.hypotheses[-1]
    assert (kept.verdict, assumption.name) == (Verdict.HOLDS, "same_settings")
    assert assumption.sentence.endswith(": the environment variable TOKEN")


def test_a_design_with_namespaces_does_not_assume_a_single_one(prove):
    kept = prove(HEAD.replace("users=", "namespaced=True, users=") + ISSUE + KEPT)[0]
    assert [each.name for each in kept.details.hypotheses] == ["declared_writes"]


def test_a_proof_that_needs_atomic_removals_is_conditional(prove):
    result, _ = prove(DISKS + NEW_FINALIZER)
    assert result.verdict is Verdict.HOLDS
    assert [each.name for each in result.details.hypotheses if each.unmet] == ["atomic_removals"]


def test_a_counterexample_names_the_stale_read_and_a_tested_remedy(prove):
    (kept,) = prove(HEAD + ISSUE.replace("do.update", "do.patch") + KEPT)
    assert kept.verdict is Verdict.VIOLATED
    assert kept.details.story[-1].endswith("; it had read account1 as of step 1, before step 2")
    assert (
        kept.details.remedy.advice == 'in issue, add precondition="resourceVersion" to the request; then the property is proven'
    )
    assert kept.details.remedy.place.line == 11


def test_a_guard_without_an_effect_is_named(prove):
    guards = (
        "account = do.get(Account)",
        "do.missing(Account, token=None)",
        "do.require(account.name.is_set, ~account.token.is_set)",
    )
    kept, _ = prove(HEAD + decide(*guards, "do.update(account, token=do.any(Token))") + KEPT)
    assert [(place.line, place.what.partition("because ")[2]) for place in kept.details.idle_guards] == [
        (11, "a cache may lack any Account that exists"),
        (12, "`account.name != None` is always true there"),
    ]


def test_a_decision_that_is_never_taken_is_no_pass(prove):
    _, decisions = prove(HEAD + ISSUE + KEPT + decide("do.delete(do.get(Account, phase='Done'))"))
    assert decisions.verdict is Verdict.UNKNOWN
    assert "there is no run in which other deletes" in decisions.message


def test_a_premise_that_is_never_true_is_no_pass(prove):
    result, _ = prove(HEAD + ISSUE + claim("(a.phase == 'Done') >> a.token.is_set"))
    assert result.verdict is Verdict.UNKNOWN
    assert "vacuous" in result.message


def test_a_failed_induction_is_shown_and_a_helper_completes_it(prove, monkeypatch):
    for name in ("QUICK", "THOROUGH"):
        monkeypatch.setattr(verification, name, Effort(distance=1, instances=100, work=10_000_000))
    for name in ("DEEP", "WIDE"):
        monkeypatch.setattr(verification, name, verification.GLANCE._replace(writes=3))
    decisions = """Account.field("copy", Token)
Account.field("backup", Token)
@design.controller
def copy(do):
    account = do.get(Account, where=lambda account: account.token.is_set)
    do.patch(account, copy=account.token)
@design.controller
def back_up(do):
    account = do.get(Account, where=lambda account: account.copy.is_set)
    do.patch(account, backup=account.copy)
"""
    source = HEAD + ISSUE + decisions + claim("a.backup.is_set >> (a.backup == a.token)")
    result, _ = prove(source)
    assert result.verdict is Verdict.UNKNOWN
    assert any(line.startswith("then the controller (back_up) patches account1 to backup=") for line in result.details.picture)
    helper = claim("((a == b) & a.copy.is_set) >> (a.copy == b.token)", "a: Account.past, b: Account").replace("claim", "helper")
    assert {result.verdict for result in prove(source + helper)} == {Verdict.HOLDS}


def test_an_invariant_that_the_empty_store_violates(prove):
    (result,) = prove(HEAD + ISSUE + claim("Account.exists()", ""))
    assert (result.verdict, result.details.steps) == (Verdict.VIOLATED, 0)


@pytest.mark.parametrize("checks", [3, 30])
def test_a_time_limit_is_no_pass(prove, checks):
    assert prove(HEAD + ISSUE + KEPT, expire_after(checks=checks))[0].verdict is Verdict.UNKNOWN


GET = "a = do.get(Account)"
MISTAKES = {
    "field": (decide("do.get(Account, tokn=None)"), 17, "Account has no field tokn; it has uid, name, deleting, token, phase"),
    "type": (decide(GET, "do.update(a, token=a.name)"), 18, "expected of the type Token, but account.name is of the type Name"),
    "choice": (decide("do.get(Account, phase='Old')"), 17, "expected one of New, Done, got 'Old'"),
    "if": (decide(GET, "if a.token == 'x': do.delete(a)"), 18, "a formula has no truth value"),
    "is": (decide(GET, "do.require(a.token is None)"), 18, "`is` cannot test"),
    "is in if": (decide(GET, "if a is None: do.create(Account)", "do.delete(a)"), 18, "`is` cannot test a placeholder"),
    "in a set": (decide(GET, "if a.phase in {'New'}: do.create(Account)", "do.delete(a)"), 18, "write `.is_in(...)`"),
    "except": (decide("try: do.create(Account)", "except OSError: pass"), 18, "a write that fails ends its decision"),
    "no flag": (decide(GET, "do.require(~a.token)"), 18, "write account.token.is_set"),
    "no write": (decide("do.get(Account)"), 15, "expected a write at the end"),
    "text": (decide(GET, "do.create(Account, name=f'{a.name}-x')"), 18, "give the kind a `template`"),
    "status": (decide(GET, "do.update(a, token=None, phase='New')"), 18, "needs a request of its own"),
    "assignment": (decide(GET, "a.token = None"), 18, "changes only by a request"),
    "exists": (decide("do.require(Account.exists())"), 17, "only a property can use `exists`"),
    "memory": ("seen = set()\n" + decide(GET, "seen.add(a)", "do.delete(a)"), 19, "write the controller on `Environment`"),
    "remember": (decide("do.remember(1)"), 17, "remembers nothing between reconciles"),
    "decorator": ("def other(do):\n    do.delete(do.get(Account))\n", 15, "the decorator `controller`"),
    "annotation": (claim("a.deleting", "a"), 15, "annotate the parameter a with a kind"),
    "second owner": (
        "Pool = design.kind('Pool', users=['create', 'delete'])\n"
        "Account.field('pool', Pool, 'metadata.ownerReferences[1].uid')\n",
        16,
        "follows only `owner=`",
    ),
    "tautology": (claim("a.deleting | ~a.deleting"), 16, "it is true for any objects"),
    "hidden parameter": (claim("Account.exists(where=lambda a: a.token == a.token)"), 17, "token is compared with itself"),
    "same object": (decide(GET, "do.require(a != a)", "do.delete(a)"), 18, "account.uid is compared with itself"),
    "same condition": (claim("Account.exists(where=lambda a: a.token.is_set >> a.token.is_set)"), 17, "compared with itself"),
    "after a premise": (claim("a.deleting >> (a.token.is_set >> a.token.is_set)"), 15, "compared with itself"),
    "iff": ("from kubeproof.spec import iff\n" + claim("iff(a.token.is_set, a.token.is_set)"), 16, "compared with itself"),
    "no such write": ("@design.on_delete\ndef rule(a: Account):\n    return a.deleting\n", 16, "or remove the property"),
    "two senders": ("Design('other', sender=['a', 'b'])\n", 15, "sender: expected one text"),
}


@pytest.mark.parametrize(("addition", "line", "problem"), MISTAKES.values(), ids=MISTAKES)
def test_a_mistake_has_its_line(prove, addition, line, problem):
    (result,) = prove(HEAD + ISSUE + KEPT + addition)
    assert (result.verdict, result.details.line) == (Verdict.INVALID, line)
    assert problem in result.message


@pytest.mark.parametrize("parameter", ["live=None", "*, live=None"], ids=["positional", "keyword"])
def test_a_parameter_with_a_default_may_be_tested_in_python(prove, parameter):
    shared = f"def read(do, {parameter}):\n    return do.get(Account, token=None, live=live is not None)\n"
    assert prove(HEAD + shared + ISSUE.replace("do.get(Account, token=None)", "read(do)") + KEPT)[0].verdict is Verdict.HOLDS


def test_a_specification_may_test_its_own_variables_in_python(tmp_path):
    rule = "@spec.invariant\ndef rule(p: Pod):\n    own = None\n    return deleted(p) >> (ended(p) if own is None else own)\n"
    (tmp_path / "cleaner.py").write_text((EXAMPLES.parent / "cleaner.py").read_text() + rule)
    with import_specification(str(tmp_path / "cleaner.py")) as found:
        assert "rule" in found.spec.properties


def test_the_command_tells_the_story_and_draws_it(tmp_path):
    (tmp_path / "design.py").write_text(WRONG["deleted Secret"].write_source())
    done = commands.run(["prove", "design.py", "--report", "page.html"], tmp_path)
    assert done.returncode == 1
    assert "1. a user creates database1 with name=name1" in done.stdout
    assert "WARNING  a guard of generate has no effect" in done.stdout
    page = (tmp_path / "page.html").read_text()
    assert 'class="request is-write' in page
    assert "generate: creates server2" in page


def test_the_properties_are_listed_and_other_commands_refuse_a_design(tmp_path):
    (tmp_path / "design.py").write_text(HEAD + ISSUE + KEPT)
    assert "token_is_kept" in commands.run(["prove", "design.py", "--list"], tmp_path).stdout
    assert commands.run(["spec", "design.py"], tmp_path).returncode == 3


@pytest.mark.skipif(find_spec("cvc5") is None, reason="needs the extra second-opinion")
def test_a_second_solver_confirms_each_step(tmp_path):
    (tmp_path / "design.py").write_text(HEAD + ISSUE + KEPT)
    done = commands.run(["prove", "design.py", "--second-opinion", "--json"], tmp_path)
    details = json.loads(done.stdout.splitlines()[0])
    assert details["confirmed"] == details["obligations"] > 1
