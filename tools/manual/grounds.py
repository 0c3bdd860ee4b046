"""Finds the grounds for and against a property of Kubernetes: its theorems, its counterexamples, and the runs that check it.

promises.py derives its answers from them. All is about the default release.
"""

from collections.abc import Collection, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from kubeproof.conformance.commands.verify.parts import PAUSED_LEADERS
from kubeproof.conformance.proofs.chain import list_unmet
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.scenario import Scenario, load_in_default_release, read_comment
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.impl.release import DEFAULT_RELEASE, Behaviour, Release
from kubeproof.models import catalogue
from kubeproof.models.expectations import LASTING
from kubeproof.models.hypotheses import KNOWN_OUTCOMES
from kubeproof.models.logic.necessity import find_needed
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.theorems import Theorem
from tools.manual import guarantees, ids
from tools.manual.scenarios import CHECKED, list_modelled, list_models

OF_FAILOVER = ("fencing", "fencing_tokens", "current_standbys", "slice_removals_delivered", "evictions_succeed")
"""The assumptions that a change of leader or the loss of an API server breaks, the most typical first.

A lost response needs neither, since any request can time out.
"""
FORMER_LEADER = "findings/former-leader.md"
"""The finding of the hazards that real components have shown with two leaders."""


class Counterexample(NamedTuple):
    """A way in which a promise is broken."""

    id: str
    story: str
    command: str
    needs_failover: bool


class Proof(NamedTuple):
    """A theorem, and its assumptions that the default release can break."""

    spec: Specification
    claim: Property | Theorem
    unmet: list[str]


def find_proofs(names: Sequence[str]) -> list[Proof]:
    """Return the theorems with these ids."""
    return [proof for name in names for proof in _index_proofs().get(name, ())]


def find_counterexamples(names: Sequence[str]) -> list[Counterexample]:
    """Return what violates the properties with these ids. A failover comes first, and a search before a mere description."""
    proofs = find_proofs(names)
    found = [*_find_searches(names, proofs), *find_runs_of_specifications(proofs), *_find_flaws(names)]
    return sorted(found, key=lambda each: not each.needs_failover)


@cache
def _index_proofs() -> dict[str, list[Proof]]:
    proofs: dict[str, list[Proof]] = {}
    for spec in map(catalogue.load, catalogue.NAMES):
        for claim in select_targets(spec, None):
            proofs.setdefault(claim.name, []).append(Proof(spec, claim, list_unmet(spec, claim)))
    return proofs


class _Search(NamedTuple):
    name: str
    story: str
    scenario: Scenario
    checked: list[str]
    hazards: dict[str, str]


@cache
def _list_searches() -> list[_Search]:
    """Return the scenarios of Kubernetes that inject no bug, the smallest first."""
    searches = [
        _Search(
            path.stem,
            read_comment(path),
            scenario,
            [each.id for kind in CHECKED for each in getattr(model, kind)],
            {each.id: each.sentence for each in model.observable},
        )
        for (path, scenario), (_, model) in zip(list_modelled(), list_models(), strict=False)
        if scenario.system in guarantees.EXPLORED and not scenario.bugs
    ]
    return sorted(searches, key=lambda each: max((pinned.states for pinned in each.scenario.distinct), default=0))


def _find_searches(names: Collection[str], proofs: Sequence[Proof]) -> Iterator[Counterexample]:
    """Yield the scenarios that are expected to violate a property, and then those that report it as a hazard."""
    shown = {each.scenario.property: each for each in _list_searches() if each.scenario.expected is Verdict.VIOLATED}
    for name in filter(shown.__contains__, names):
        search = shown[name]
        if load_in_default_release(search.name).expected is Verdict.VIOLATED:
            story = search.story.partition(". ")[0].removesuffix(".") + "."
            release = f" --release {DEFAULT_RELEASE}" if search.scenario.find_release() not in (None, DEFAULT_RELEASE) else ""
            needs_failover = search.scenario.system == "failover" and search.scenario.options.get("fault") != "none"
            yield Counterexample(name, story, f"kubeproof explore {search.name}{release}", needs_failover)
    # Each search of failovers looks for many hazards. One with a paused leader of the promise's own component reaches its hazard.
    specs = {proof.spec.name for proof in proofs}
    paused = [each for each in _list_searches() if each.name in PAUSED_LEADERS and each.scenario.system == "failover"]
    paused.sort(key=lambda each: specs.isdisjoint(each.scenario.refines))
    scripted = [each for each in _list_searches() if each.scenario.system == "scripted"]
    for name in (name for name in names if name not in shown):
        if first := next((each for each in (*paused, *scripted) if name in each.hazards), None):
            command = f"kubeproof explore {first.name} --forbid {name}"
            yield Counterexample(name, first.hazards[name], command, first.name in PAUSED_LEADERS)


def find_runs_of_specifications(proofs: Sequence[Proof]) -> Iterator[Counterexample]:
    """Yield the runs that violate a theorem, and lack only an assumption that the default release can break."""
    for spec, claim, unmet in proofs:
        for assumption in sorted(filter(_can_do_harm, unmet), key=_rank):
            for mutant in spec.mutants.values():
                if mutant.breaks == claim.name and (needed := find_needed(spec, mutant)) and needed.name == assumption:
                    command = f"kubeproof prove {spec.name} --property {claim.name} --mutants --explain"
                    yield Counterexample(mutant.name, mutant.sentence, command, assumption in OF_FAILOVER)


def _can_do_harm(assumption: str) -> bool:
    """An expectation expires in every release. But a controller that also awaits its own writes repeats none for that reason."""
    return assumption != LASTING.name or not Release(DEFAULT_RELEASE).has(Behaviour.OWN_WRITES_AWAITED)


def _rank(assumption: str) -> tuple[bool, int]:
    """A lost response comes last, since a flaw of the component itself tells a reader more."""
    return assumption == KNOWN_OUTCOMES.name, (*OF_FAILOVER, assumption).index(assumption)


def _find_flaws(names: Collection[str]) -> Iterator[Counterexample]:
    """Yield the hazards and bugs that are known of real components, unless the default release has fixed them."""
    release = tuple(map(int, DEFAULT_RELEASE.split(".")))
    for flaw in (*ids.list_real_hazards(), *ids.list_real_bugs()):
        fixed_in = flaw.releases.fixed_in
        is_fixed = fixed_in and (fixed_in[0] != 1 or fixed_in <= release)  # Its etcd has all fixes.
        if not is_fixed and any(name in names for name in flaw.properties):
            yield Counterexample(flaw.id, flaw.effect, f"kubeproof help {flaw.id}", flaw.see == FORMER_LEADER)
    for name in filter(HAZARDS.__contains__, names):
        yield Counterexample(name, HAZARDS[name].sentence, f"kubeproof help {name}", needs_failover=False)


def choose_run(rules: Sequence[str], scenario: str = "") -> str:
    """Return the command for the given or the smallest search that checks one of some rules, or "" if there is none."""
    searches = (each for each in _list_searches() if each.scenario.expected is Verdict.HOLDS and scenario in ("", each.name))
    # Without -v, a result names only its first few properties.
    options = (f"{each.name} -v --require {name}" for each in searches for name in rules if name in each.checked)
    return next((f"kubeproof explore {each}" for each in options), "")
