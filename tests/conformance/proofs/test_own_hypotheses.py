"""The hypotheses of a user's file, in `prove`, `check` and `simulate`."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.proofs import custom
from kubeproof.conformance.proofs.releases import read_releases
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.spec import Hypothesis
from tests.commands import run

FENCED = Path(__file__).parents[3] / "docs/examples/fenced.py"
SAFETY = FENCED.read_text().partition("spec.in_use")[0]
CHAIN = """from kubeproof.spec import *
class Client(Element): pass
H = Hypothesis("h", "only the good ask", unmet=True, guards=("chain.ask.good",))
spec = Specification("chain", "", (Client,))
good = spec.relation("good", Client, rigid=True)
asks, has = spec.relation("asks", Client), spec.relation("has", Client)
spec.init("none", forall(Client, lambda c: ~asks(c) & ~has(c)))
@spec.action
def ask(do, c: Client):
    do.require(good(c), "good")
    do.add(asks, c)
@spec.action
def get(do, c: Client):
    do.require(asks(c), "asks")
    do.add(has, c)
@spec.invariant(assumes=[H])
def only_good(c: Client):
    return has(c) >> good(c)
"""


@pytest.fixture
def prove(tmp_path):
    def prove_source(source, *flags):
        (tmp_path / "own.py").write_text(source)
        done = run(["prove", str(tmp_path / "own.py"), "--jobs", "1", "--json", *flags])
        return {result["subject"].split()[-1]: result for result in map(json.loads, done.stdout.splitlines())}

    return prove_source


def test_each_hypothesis_is_examined(prove):
    source = SAFETY.replace("[FENCING, MEMORY]", "[FENCING, MEMORY, IDLE, Hypothesis('word', '', unmet=True)]")
    source = source.replace("spec = ", "IDLE = Hypothesis('idle', '', unmet=True)\nspec = ")
    result = prove(source.replace("do.require(", "do.assume(IDLE, "))["one_writer"]
    statuses = {need["hypothesis"]: need["status"] for need in result["needs"]}
    assert statuses == {"fencing": "needed", "memory": "needed", "idle": "needless", "word": "label"}
    assert [each["name"] for each in result["hypotheses"] if not each["unmet"]] == ["memory"]


@pytest.mark.parametrize(
    ("source", "claim"),
    [(SAFETY.replace("[FENCING, ", "["), "one_writer"), (CHAIN.replace("assumes=[H]", ""), "only_good")],
    ids=["assume", "guards"],
)
def test_a_deleted_hypothesis_gives_a_run_that_replays(prove, tmp_path, source, claim):
    result = prove(source)[claim]
    assert result["verdict"] == "violated"
    replayed = run(["replay", result["counterexample"], "--model", str(tmp_path / "own.py"), "--json"])
    assert json.loads(replayed.stdout)["reproduced"]["property"] == claim


def test_a_found_invariant_has_the_hypotheses_and_an_older_file_need_not_repeat_them(tmp_path, monkeypatch):
    for budget in ("SHORT_SEARCH_S", "RECHECK_S"):  # There is no run to find.
        monkeypatch.setattr(custom, budget, 0.1)

    def prove(source):
        (tmp_path / "own.py").write_text(source)
        results = custom.prove_file(str(tmp_path / "own.py"), None, ProofOptions(), Limits())
        return {result.subject.split()[-1]: result.as_json() for result in results}

    found = prove(CHAIN)["only_good"]["strengthening"]
    assert "@spec.invariant(assumes=[H])" in found
    results = prove(CHAIN + found.replace("(assumes=[H])", ""))
    assert {result["verdict"] for result in results.values()} == {"holds"}
    assert [each["name"] for each in results["auxiliary_1"]["hypotheses"]] == ["h"]


@pytest.mark.parametrize(
    ("fix", "release", "unmet"),
    [("1.36", "1.35", True), ("1.36", "v1.36.1", False), ("etcd 3.5.13", "1.34", False), ("etcd 3.5.13", "3.5.12", True)],
)
def test_a_release_meets_what_it_has_fixed(fix, release, unmet):
    assert read_releases(release).can_break(Hypothesis("fixed", "", unmet=True, fixed_in=fix)) == unmet


def test_a_patch_of_kubernetes_lacks_the_fix_of_a_later_one():
    fixed = Hypothesis("fixed", "", unmet=True, fixed_in="1.34.2")
    assert [read_releases(each).can_break(fixed) for each in ("v1.34.1-eks-1", "1.34.2", "1.34")] == [True, False, False]


def test_an_older_release_lacks_a_fix(prove):
    result = prove(SAFETY, "--release", "1.35")["one_writer"]
    assert [each["unmet"] for each in result["hypotheses"]] == [True, True]


def test_an_unknown_release_is_invalid():
    assert run(["prove", "raft", "--release", "2.0"]).returncode == 3


@pytest.mark.parametrize("second", ["start", "resume"])
@pytest.mark.parametrize("assumed", ["FENCING", "MEMORY"])
def test_a_trace_is_excused_only_by_a_hypothesis_that_it_breaks(tmp_path, assumed, second):
    (tmp_path / "own.py").write_text(SAFETY.replace("FENCING, MEMORY", assumed))
    steps = [("start", "a"), (second, "b"), ("resume", "c"), ("start", "d"), ("stop", "a")]
    (tmp_path / "trace.ndjson").write_text("".join(json.dumps({"action": name, "args": {"c": c}}) + "\n" for name, c in steps))
    done = run(["check", str(tmp_path / "trace.ndjson"), "--spec", str(tmp_path / "own.py")])
    is_excused = (assumed == "FENCING") == (second == "start")
    assert done.returncode == (0 if is_excused else 1), done.stdout
    assert ("outside of what it assumes" in done.stdout) == is_excused


def check_bad_client(folder, source):
    header = {"sorts": {"client": ["a", "b"]}, "initial": {"good": ["a"]}}
    lines = [header, *({"action": name, "args": {"c": "b"}} for name in ("ask", "get"))]
    (folder / "own.py").write_text(source)
    (folder / "trace.ndjson").write_text("".join(json.dumps(line) + "\n" for line in lines))
    return run(["check", str(folder / "trace.ndjson"), "--spec", str(folder / "own.py")])


def test_a_trace_must_obey_the_guards_that_a_hypothesis_lists(tmp_path):
    done = check_bad_client(tmp_path, CHAIN)
    assert done.returncode == 1
    assert "good(b)" in done.stdout


def test_a_trace_may_break_the_axiom_of_a_hypothesis(tmp_path):
    source = CHAIN.replace(', guards=("chain.ask.good",)', "").replace('    do.require(good(c), "good")\n', "")
    done = check_bad_client(tmp_path, source + 'spec.axiom("all_good", forall(Client, good), "", under=H)\n')
    assert done.returncode == 0
    assert "outside of what it assumes: h" in done.stdout


def test_a_simulation_goes_on_after_it_breaks_a_hypothesis():
    done = run(["simulate", "--spec", str(FENCED), "--events", "30", "--json"])
    result = json.loads(done.stdout)
    assert (result["verdict"], result["events"]) == ("holds", 30)
    assert "fencing" in result["message"]
