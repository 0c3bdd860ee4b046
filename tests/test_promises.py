"""The table of what Kubernetes promises follows its theorems, rules and hazards, and its commands show its answers."""

import re
import shlex

import pytest
from msgspec import structs

from kubeproof.conformance.cli.promises import FILE, read_promises
from kubeproof.conformance.run.disk import kept
from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse, Releases
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import type_of
from kubeproof.models import catalogue
from kubeproof.models.logic import hints
from kubeproof.models.logic.restatements import restates_guard
from kubeproof.models.logic.specification import Strength
from tests.commands import run
from tools.manual import grounds, ids, promises, strengths
from tools.manual.promises import CHECKED_IN_RUNS, FALSE, FALSE_IN_FAILOVER, NOT_CHECKED, PROVEN, Declared, derive
from tools.manual.strengths import derive_strength

ONCE = Declared("A pod is bound once.", "", ["bind_once"])
PROVEN_ONCE = structs.replace(ONCE, covers="all pods")
PAGED = Declared("Pages are one snapshot.", "", ["pages_are_one_snapshot"])


def plant_flaw(monkeypatch, violated, releases=ALL_RELEASES, see=None):
    flaw = Excuse("planted", "It goes wrong.", (violated,), releases, None, see)
    monkeypatch.setattr(ids, "list_real_bugs", lambda: [flaw])


def plant_assumptions(monkeypatch, name, unmet):
    proofs = [proof._replace(unmet=unmet) for proof in grounds.find_proofs([name])]
    monkeypatch.setitem(grounds._index_proofs(), name, proofs)


def test_the_data_and_the_tables_are_current():
    assert FILE.read_text("utf-8").splitlines() == promises.write_data().splitlines(), "run python -m tools.manual"
    for page, text in promises.write_pages().items():
        assert promises.TABLE.search(text)[0].startswith("| promise | answer |")
        assert page.read_text("utf-8").splitlines() == text.splitlines(), "run python -m tools.manual"


def test_the_page_and_each_true_promise_state_the_shared_conditions():
    assert f"provided that {promises.PROVISO}." in (promises.ROOT / "docs/during-a-failover.md").read_text("utf-8")
    for each in read_promises():
        assert (each.sections.get("provided that") == promises.PROVISO) == (each.answer in (PROVEN, CHECKED_IN_RUNS))


def test_a_theorem_is_found_under_an_alias():
    assert derive("", PROVEN_ONCE)[2:4] == (PROVEN, "kubeproof prove scheduling --property bound_once")
    with pytest.raises(ValueError, match="It is proven, so add `covers`"):
        derive("", ONCE)


def test_the_theorem_of_a_proven_promise_is_not_hidden_as_a_restated_guard():
    for promise in (each for each in read_promises() if each.answer == PROVEN):
        *_, name, _, claim = promise.command.split()
        spec = catalogue.load(name)
        assert claim not in spec.properties or not restates_guard(spec, spec.properties[claim], hints.load(name)), claim


@pytest.mark.parametrize(
    ("name", "answer"),
    [
        *((name, FALSE) for name in ("enough_are_available", "completions_not_exceeded", "capacity_is_kept")),
        ("concurrent_jobs", FALSE_IN_FAILOVER),
    ],
)
def test_a_promise_that_one_leader_can_break_is_not_blamed_on_a_failover(name, answer):
    promise = derive("", Declared("It holds.", "", [name], advice="Beware."))
    assert (promise.answer, "in a failover" in promise.sections) == (answer, answer == FALSE)


@pytest.mark.parametrize("name", ["one_pod_per_node", "no_surplus_pods", "parallelism_is_kept"])
@pytest.mark.parametrize(("release", "cause"), [("1.35", "five minutes"), ("1.36", "the response is lost")])
def test_the_counterexample_is_one_that_the_default_release_has(monkeypatch, name, release, cause):
    monkeypatch.setattr(grounds, "DEFAULT_RELEASE", release)
    assert cause in derive("", Declared("It holds.", "", [name], advice="Beware.")).sections["counterexample"]


@pytest.mark.parametrize("declared", [ONCE, PAGED])
@pytest.mark.parametrize(("see", "answer"), [(None, FALSE), (grounds.FORMER_LEADER, FALSE_IN_FAILOVER)])
def test_a_new_flaw_makes_a_promise_false(monkeypatch, declared, see, answer):
    plant_flaw(monkeypatch, declared.properties[0], see=see)
    with pytest.raises(ValueError, match="It is false, so add advice"):
        derive("", declared)
    assert derive("", structs.replace(declared, advice="Beware."))[2:4] == (answer, "kubeproof help planted")


@pytest.mark.parametrize(("fixed_in", "is_false"), [((1, 30), False), ((3, 5, 16), False), ((1, 99), True)])
def test_only_a_flaw_of_the_default_release_counts(monkeypatch, fixed_in, is_false):
    plant_flaw(monkeypatch, "pod_is_bound_at_most_once", Releases(fixed_in=fixed_in))
    assert bool(grounds.find_counterexamples(["pod_is_bound_at_most_once"])) == is_false


def test_an_exception_excuses_only_itself_and_must_exist(monkeypatch):
    excepted = structs.replace(PROVEN_ONCE, exceptions=["planted"])
    with pytest.raises(ValueError, match="Remove the exception planted"):
        derive("", excepted)
    plant_flaw(monkeypatch, "bound_once")
    assert derive("", excepted).answer == PROVEN


def test_a_new_unmet_assumption_takes_the_proof_away(monkeypatch):
    for name in ("bound_once", "pod_is_bound_at_most_once"):
        plant_assumptions(monkeypatch, name, ["fencing"])
    assert derive("", ONCE).answer == CHECKED_IN_RUNS


def test_a_release_that_meets_all_assumptions_makes_a_promise_proven(monkeypatch):
    declared = Declared("Addresses are unique.", "", ["addresses_are_unique"], advice="Beware.")
    assert derive("", declared).answer == FALSE
    plant_assumptions(monkeypatch, "addresses_are_unique", [])
    with pytest.raises(ValueError, match="remove its advice"):
        derive("", declared)
    assert derive("", structs.replace(declared, advice="", covers="all Services")).answer == PROVEN


@pytest.mark.parametrize("name", ["backoff_limit_is_kept", "autoscalers_keep_their_range", "view_has_no_gap"])
def test_what_is_relative_to_a_cache_backs_only_a_promise_about_a_cache(name):
    declared = Declared("It holds.", "", [name], covers="all" if grounds.find_proofs([name]) else "")
    with pytest.raises(ValueError, match=f"about the true state, but {name} accepts what a stale cache justifies"):
        derive("", declared)
    assert derive("", structs.replace(declared, is_about_a_cache=True)).command.endswith(name)


def test_the_command_requires_the_rule_about_the_true_state():
    declared = Declared("It holds.", "", ["ordinals_keep_their_identity", "successors_keep_their_names"])
    assert derive("", declared).command.endswith("--require successors_keep_their_names")


def test_a_promise_for_which_no_command_could_fail_is_refused():
    with pytest.raises(ValueError, match="No search checks it with a rule"):
        derive("", Declared("Uids are unique.", "", ["uids_are_unique"]))


@pytest.mark.parametrize(
    ("rule", "strength"),
    [
        ("bound_once", Strength.TRUE_STATE),
        ("addresses_are_unique", Strength.TRUE_STATE),
        ("quotas_are_kept", Strength.VIEW_RELATIVE),  # It asks for cached versions itself.
        ("parallelism_is_kept", Strength.VIEW_RELATIVE),  # A function that it calls does.
        ("capacity_is_kept", Strength.VIEW_RELATIVE),  # Its decorator does.
    ],
)
def test_the_strength_of_a_rule_follows_from_its_code(rule, strength):
    assert derive_strength(load_all_rules()[rule]) is strength


class Reader:
    def look(self, history):
        return history.oldest


def read_by_default(_write, history, look=Reader.look):
    return look(history)


def close_over(helper):
    return lambda _write, history: helper(history) if callable(helper) else helper.look(history)


@pytest.mark.parametrize("holds", [read_by_default, close_over(Reader()), close_over(Reader().look)])
def test_no_helper_hides_that_a_rule_reads_a_cache(monkeypatch, holds):
    monkeypatch.setattr(strengths, "_is_ours", __name__.__eq__)
    assert derive_strength(load_all_rules()["bound_once"]._replace(holds=holds)) is Strength.VIEW_RELATIVE


def test_a_renamed_property_is_noticed():
    with pytest.raises(ValueError, match="No theorem, rule or hazard has the id bound_twice"):
        derive("", Declared("A pod is bound once.", "", ["bound_twice"]))


def test_a_belief_has_no_properties():
    belief = Declared("A pod is bound twice.", "", instead="It is bound once.")
    assert derive("", belief).sections["instead"] == belief.instead
    with pytest.raises(ValueError, match="Remove `instead` or `properties`"):
        derive("", structs.replace(PROVEN_ONCE, instead=belief.instead))


def test_the_assumptions_of_a_failover_exist():
    assert {*grounds.OF_FAILOVER} <= {name for each in grounds._index_proofs().values() for proof in each for name in proof.unmet}


@pytest.mark.parametrize("field", sorted({field for each in read_promises() for field in each.fields}))
def test_the_api_has_the_field(field):
    kind, *path = field.partition("=")[0].split(".")
    type_ = type_of(next((each.api_version for each in KINDS if each.name == kind), "v1"), kind)
    for name in path:
        type_ = (type_.element or type_).fields[name].type
    assert path


@pytest.mark.long
@pytest.mark.parametrize("promise", [each for each in read_promises() if each.ids], ids=lambda each: each.ids[0])
def test_the_command_shows_the_answer(promise, tmp_path_factory, monkeypatch):
    _, verb, *words = shlex.split(promise.command)
    if verb == "prove":  # These proofs rest on the same lower layers, which the first of them proves for all.
        monkeypatch.delenv(kept.SWITCH)
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.getbasetemp() / "proofs-of-promises"))
    done = run([verb, *words, *(() if verb == "help" else ("--jobs", "1"))])
    text = " ".join(done.stdout.split())
    if promise.answer in (PROVEN, CHECKED_IN_RUNS):
        assert (done.returncode, words[-1] in text) == (0, True)
        # A search may also report the hazard of another property.
        assert re.match({"prove": "HOLDS", "explore": "HOLDS|HAZARD"}[verb], text)
        headlines = re.findall(r"^HAZARD [^[]*\[([^]]*)\]", done.stdout, re.MULTILINE)
        assert len(headlines) == len(re.findall("^HAZARD ", done.stdout, re.MULTILINE))
        assert words[-1] not in re.findall(r"\w+", " ".join(headlines))
    elif verb == "explore":
        assert done.returncode == 1
        assert {*re.findall(r"\[(\w+)\]", text)} & {*promise.ids}
    else:
        assert (done.returncode, promise.sections["counterexample"].replace("`", "") in text.replace("`", "")) == (0, True)


def test_a_promise_without_properties_is_not_checked():
    assert derive("", Declared("Pods are happy.", "")).answer == NOT_CHECKED
