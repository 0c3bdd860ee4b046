"""Lists the guarantees of Kubernetes that any command checks, each once."""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.catalogue import SUBJECTS
from kubeproof.conformance.conform import true_state
from kubeproof.conformance.conform.cluster.comparison.failovers import BOUNDED, BOUNDED_SENTENCE
from kubeproof.conformance.conform.cluster.trace.mistypings import TYPED, TYPED_SENTENCE
from kubeproof.conformance.operators.harness.control_plane.rules import REFERENCE_CHECKER as IN_OPERATOR_TESTS
from kubeproof.conformance.operators.harness.control_plane.rules import RELEASE_CHECKER
from kubeproof.conformance.proofs.describe import warn_of_claim
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.logs.advice import get_advice
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import EXPLAINED, OF_TESTS, PROPERTIES, UNIQUE_UIDS
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import select_rules_for_logs
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids
from kubeproof.conformance.systems.kubernetes.simulation.broken import NEEDS
from kubeproof.conformance.systems.kubernetes.simulation.responses import ONCE
from kubeproof.conformance.systems.kubernetes.simulation.safety import RULES as SIMULATED
from kubeproof.models import catalogue
from tools.manual.markdown import code, table
from tools.manual.scenarios import CHECKED, list_models

EXPLORED = {"scripted": "explore scripted-*", "control-plane": "explore cluster-*", "failover": "explore failover"}

ONLY_SIMULATED = {
    "rejected_leaders_look": "A leader whose renewal is rejected reads its Lease before it tries again.",
    "stopped_leaders_release": "A leader that is told to stop tries to release its Lease.",
}


class Check(NamedTuple):
    """What one command says about a guarantee, under the name that it prints."""

    name: str
    command: str
    sentence: str = ""
    source: str = ""
    advice: str = ""
    caveat: str = ""
    """Why a proof is no guarantee of a release."""


def find_checks() -> Iterator[Check]:
    """Yield the checks of all commands. Those with the most general sentence come first."""
    for rule in load_all_rules().values():
        yield Check(rule.id, "", rule.sentence, f"[source]({rule.source})", rule.reason)
    for command, rules in (
        ("check", select_rules_for_logs()),
        ("simulate cluster", SIMULATED),
        ("operator", IN_OPERATOR_TESTS.rules),
        ("conform", [*RELEASE_CHECKER.rules, *true_state.CONTROLLERS]),
    ):
        yield from (Check(rule.id, command) for rule in rules)
    for each in (*PROPERTIES, *OF_TESTS, UNIQUE_UIDS, EXPLAINED):
        source = f"[{each.guard[0]}](../specifications/{each.guard[0]}.md)" if each.guard else ""
        yield Check(each.id, "check", each.sentence, source, f"Fix: {get_advice(each.id).fix}.")
    yield Check(BOUNDED, "conform", BOUNDED_SENTENCE, "[the bounds](../../conformance/conform/cluster/comparison/failovers.py)")
    yield Check(TYPED, "conform", TYPED_SENTENCE, "[wrong types](../../conformance/conform/cluster/checker/foundations.py)")
    refined = {name for subject in SUBJECTS if subject.name in EXPLORED for name in subject.maps}
    for name in sorted(refined):
        spec = catalogue.load(name)
        for proven in spec.properties.values():
            if proven.source:
                warning = warn_of_claim(spec, proven)
                caveat = f"In `{name}` that is {warning}." if warning else ""
                yield Check(proven.name, "prove", proven.sentence, proven.source, caveat=caveat)
    for system, model in list_models():
        if system in EXPLORED:
            for explored in (each for kind in CHECKED for each in getattr(model, kind)):
                yield Check(explored.id, EXPLORED[system], explored.sentence)
    yield Check(ONCE, "simulate cluster", "An API server applies one request at most once, even if its outcome was unknown.")
    for name in NEEDS:
        yield Check(name, "simulate cluster", ONLY_SIMULATED.get(name, ""))
    for name, hazard in HAZARDS.items():
        yield Check(name, EXPLORED["failover"], f"A hazard: {hazard.sentence}", advice=f"Prevention: {hazard.prevention}.")


def guarantees() -> str:
    """Return a table with a row for each guarantee."""
    checks = defaultdict(list)
    for check in find_checks():
        checks[find_ids(check.name)].append(check)
    heads = "guarantee", "aliases", "what it says", "reason or advice", "source", "checked by"
    return table(heads, [_make_row(ids, checks[ids]) for ids in sorted(checks)])


def _make_row(ids: tuple[str, ...], checks: list[Check]) -> tuple[str, ...]:
    sentence = next(check.sentence for check in checks if check.sentence)
    caveats = [check.caveat for check in checks if check.command == "prove"]
    # One proof without a caveat makes it a guarantee.
    remarks = [*(check.advice for check in checks), *(caveats if all(caveats) else ())]
    advice = " ".join(dict.fromkeys(filter(None, remarks)))
    source = next((check.source for check in checks if check.source), "")
    commands = dict.fromkeys(check.command for check in checks if check.command)
    return code(ids[0]), code(*ids[1:]), sentence, advice, source, code(*commands)
