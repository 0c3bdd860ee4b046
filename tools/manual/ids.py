"""Lists the ids that results print and that no other table has, so that `kubeproof help` and the site's search find them."""

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import yaml

from kubeproof.conformance.commands.verify.components import DESIGNS
from kubeproof.conformance.commands.verify.designs import load_design
from kubeproof.conformance.conform.apiserver.hazards import OF_ETCD
from kubeproof.conformance.conform.components import COMPONENTS, PLANS
from kubeproof.conformance.conform.known_flaws.bugs import KNOWN_BUGS
from kubeproof.conformance.conform.known_flaws.hazards.general import HAZARDS as OF_COMPONENTS
from kubeproof.conformance.conform.known_flaws.hazards.scripts import HAZARDS_BY_SCRIPT
from kubeproof.conformance.conform.known_flaws.hazards.shipped import HAZARDS_BY_PLAN
from kubeproof.conformance.conform.known_flaws.races import RACES
from kubeproof.conformance.conform.store import needs, progress
from kubeproof.conformance.explore.system import DEADLOCK
from kubeproof.conformance.manifests.review import traffic
from kubeproof.conformance.proofs.describe import state_claim
from kubeproof.conformance.proofs.design_goals import STOPS_WRITING_SENTENCE
from kubeproof.conformance.proofs.work import CONTROLS
from kubeproof.conformance.run.results.details.proof import STOPS_WRITING
from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse
from kubeproof.conformance.run.settings.acceptance import NO_NEW_DIFFERENCE
from kubeproof.conformance.scenarios.scenario import read_comment
from kubeproof.conformance.systems.kubernetes.corpus.checker import SAME_OUTCOMES
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS as OF_FAILOVERS
from kubeproof.conformance.systems.kubernetes.logs.rules import hazards as of_logs
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.same_answers import SAME_ANSWERS
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.checker import SAME_AT_REST
from kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.checker import SAME_DECISIONS
from kubeproof.conformance.systems.kubernetes.simulation.fencing import STALE_RELEASE, UNFENCED
from kubeproof.models import catalogue
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.typed_store import assumptions as of_safety
from kubeproof.models.typed_store import favours
from kubeproof.models.typed_store.convergence import assumptions as of_goals
from tools.manual.markdown import code, table
from tools.manual.scenarios import list_models


def tabulate_failover_hazards() -> str:
    """Return the hazards of `failover` and `explore failover`."""
    rows = [(code(id_), hazard.sentence, hazard.prevention) for id_, hazard in OF_FAILOVERS.items()]
    return table(("hazard", "what happens", "prevention"), rows)


def tabulate_other_hazards() -> str:
    """Return the hazards of manifests and of the other explorations."""
    rows = [(code(id_), f"A workload {effect}.", code("manifests")) for id_, effect in traffic.HAZARDS.items()]
    for _, model in list_models():
        rows += [
            (code(hazard.id), hazard.sentence, code("explore")) for hazard in model.observable if hazard.id not in OF_FAILOVERS
        ]
    return table(("hazard", "what it is about", "command"), dict.fromkeys(rows))


def list_real_hazards() -> list[Excuse[Any]]:
    """Return the hazards that excuse a finding in a real component, in its logs, or in a simulation."""
    excuses: list[Excuse[Any]] = [*of_logs.HAZARDS.values(), *of_logs.TOLERATED.values(), *OF_ETCD, *progress.EXCUSES]
    excuses += UNFENCED, STALE_RELEASE
    for hazards in (OF_COMPONENTS, *HAZARDS_BY_PLAN.values(), *HAZARDS_BY_SCRIPT.values()):
        excuses += hazards
    return [*excuses, *list_hazards_of_designs()]


def list_hazards_of_designs() -> Iterator[Excuse[Any]]:
    """Yield the hazards that the shipped designs declare. The hazards of a design share a finding."""
    for name in DESIGNS:
        design = load_design(name)
        for id_, hazard in design.hazards.items():
            sentence = (design.properties | design.goals)[id_].sentence.removesuffix(".")
            finding = f"findings/{name.replace('_', '-')}-hazards.md"
            yield Excuse(id_, f'A fault can make "{sentence}" false. {hazard.cause}', (id_,), ALL_RELEASES, None, finding)


def list_real_bugs() -> list[Excuse[Any]]:
    """Return the bugs of releases that `conform` recognises."""
    return [*KNOWN_BUGS, *RACES]


def tabulate_excuses(kind: str, excuses: Iterable[Excuse[Any]]) -> str:
    """Return a table of hazards or of bugs."""
    rows = set()
    for excuse in excuses:
        since, fixed_in = (".".join(map(str, version or ())) for version in excuse.releases)
        see = excuse.see or ""
        if see.startswith("findings/"):
            see = f"[the finding](../../{see})"
        rows.add((code(excuse.id), excuse.effect, code(*sorted({*excuse.properties} - {excuse.id})), since, fixed_in, see))
    return table((kind, "what happens", "violates", "since", "fixed in", "see"), sorted(rows))


def tabulate_needs() -> str:
    """Return what `conform store` checks."""
    needed = [(code(need.id), need.reason, need.source) for need in (*needs.NEEDS, *needs.COMPACTION_NEEDS)]
    extras = [(code(need.id), need.reason, need.source) for need in needs.EXTRAS]
    return (
        table(("need", "without it", "source"), needed)
        + "\n"
        + table(("need", "why Kubernetes can do without", "source"), extras)
    )


def tabulate_witnesses() -> str:
    """Return the situations that explorations must reach."""
    rows = {(code(witness.id), witness.sentence, system) for system, model in list_models() for witness in model.sometimes}
    return table(("witness", "what a search must reach", "system"), sorted(rows))


def tabulate_theorems() -> str:
    """Return the theorems about liveness."""
    rows = [
        (code(theorem.name), state_claim(spec, theorem), theorem.source, f"[{spec.name}](../specifications/{spec.name}.md)")
        for spec in map(catalogue.load, catalogue.NAMES)
        for theorem in spec.theorems.values()
        if theorem.source
    ]
    return table(("theorem", "what it says", "source", "specification"), rows)


def tabulate_engines() -> str:
    """Return the properties that engines add to those of their input."""
    rows = [(code(id_), sentence, code("prove")) for id_, sentence in CONTROLS.items()]
    rows.append((code(STOPS_WRITING), STOPS_WRITING_SENTENCE, code("prove")))
    rows.append((code(DEADLOCK.id), DEADLOCK.sentence, code("explore")))
    is_known = "The file of `--accepted` has each difference that has occurred, or the `--baseline` has it, too."
    rows.append((code(NO_NEW_DIFFERENCE), is_known, "`check`, `conform`"))
    rows += [(code(same.id), same.sentence, code("check")) for same in (SAME_ANSWERS, SAME_AT_REST, SAME_DECISIONS)]
    rows.append((code(SAME_OUTCOMES.id), SAME_OUTCOMES.sentence, "`check`, `conform`"))
    return table(("property", "what it says", "checked by"), rows)


def tabulate_plans() -> str:
    """Return a section for each component and for a whole cluster, with the plans that ship and their invariants."""
    plans = {name: component.find_plans() for name, component in COMPONENTS.items()}
    plans["cluster"] = {path.stem: path for path in sorted(PLANS.glob("cluster/*.yaml"))}
    return "\n".join(block for name in plans for block in _describe_plans(name, plans[name]))


def _describe_plans(component: str, plans: dict[str, Path]) -> Iterator[str]:
    yield f"### conform {component}\n"
    yield table(("plan", "what happens"), [(code(name), read_comment(path)) for name, path in plans.items()])
    rows = []
    for name, path in plans.items():
        for id_, invariant in yaml.safe_load(path.read_bytes()).get("invariants", {}).items():
            [(when, expression)] = invariant.items() if isinstance(invariant, dict) else [("always", invariant)]
            rows.append((code(id_), code(name), when, code(" ".join(expression.split()))))
    yield table(("property", "plan", "when", "what must be true"), rows)


def tabulate_assumptions_of_designs() -> str:
    """Return what the proof of a design may assume."""
    modules = (of_safety, of_goals, favours)
    declared = [each for module in modules for each in vars(module).values() if isinstance(each, Hypothesis)]
    return table(("hypothesis", "what it says"), [(code(each.name), each.sentence) for each in declared])
