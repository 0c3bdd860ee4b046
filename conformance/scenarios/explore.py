"""The entry point of `kubeproof explore`: model-checks one scenario, and assembles the result.

`explore_scenario` builds the model and visits all its states (conformance/explore), with a checkpoint and cached steps if
requested. A violation is saved as a Run that `kubeproof replay` can repeat. So is each reached *hazard*: a harmful situation
that the system does not promise to prevent, which is reported but is no violation unless the user forbids it.

The explored steps are then checked against the specifications that the scenario refines (refine.py), and so are their liveness
goals (goals.py). Finally the outcome and the number of states are compared with those that the scenario expects.
"""

from __future__ import annotations

import os
import shlex
import time
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import msgspec
from msgspec import UNSET

from kubeproof.conformance.catalogue import MAPS, OF_KUBERNETES, SWEEP
from kubeproof.conformance.check import check_file
from kubeproof.conformance.explore import known_steps, liveness, saving, symmetry
from kubeproof.conformance.explore.checkpoint import EVERY_S, Checkpoint
from kubeproof.conformance.explore.counterexample import Way, shortest, way_to
from kubeproof.conformance.explore.dependencies import ENGINE
from kubeproof.conformance.explore.distributed.search import DistributedExploration
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.proofs.custom_file import is_file_name
from kubeproof.conformance.refinement.goals import list_theorems
from kubeproof.conformance.refinement.maps import RefinementMap
from kubeproof.conformance.refinement.whole import StateMapping, compare
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.kept import Entry
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.exploration import (
    ExplorationDetails,
    ExploredHazard,
    ExploredViolation,
    LastStep,
    PathSummary,
    RefinementCounts,
    SlowOrder,
)
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import format_step_count
from kubeproof.conformance.run.text.story import number_steps
from kubeproof.conformance.scenarios import coverage, recorded
from kubeproof.conformance.scenarios.coverage import Search
from kubeproof.conformance.scenarios.demands import demand_budgets, demand_forbidden_goals, find_used
from kubeproof.conformance.scenarios.findings import NOT_REFINED, NOT_WITNESSED, SearchAccount
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.kept import PackedResult, is_final, pack_result, unpack_result
from kubeproof.conformance.scenarios.own_mapping import has_design, import_mapping
from kubeproof.conformance.scenarios.own_model import is_own
from kubeproof.conformance.scenarios.refine import Rejection, explain_hypotheses, find_refinement_map, refine
from kubeproof.conformance.scenarios.scenario import (
    Scenario,
    find_shipped,
    is_goal,
    load,
    read_comment,
)
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.interruptions import make_gap
from kubeproof.impl.client.process import Unrest

if TYPE_CHECKING:
    from kubeproof.conformance.scenarios.answers import AnyAnswers
    from kubeproof.conformance.scenarios.refined_designs import RefinedDesign
    from kubeproof.conformance.scenarios.sweeping import Fitted
    from kubeproof.conformance.workers.cluster import Cluster

UNCHECKED_GOAL_HINT = "explore another size, or list the goal under leaves_out in the scenario"
OUTSIDE_FAILOVER = (
    "a standby scheduler has observed all bindings when it takes over; otherwise it can overcommit a node in any release",
    "a watch lags for less than 2 minutes; before Kubernetes 1.36, a lag of 5 minutes makes a controller create pods again",
)
"""Known hazards that the model of failover lacks, unless it has informers."""
KEPT_SYSTEMS = ("failover", "coordinated-election", "operator-lease")
NOTHING_TO_CHECK = "nothing could fail: expected a property that applies in always, sometimes, may_end, recoverable or eventually"


@dataclass(frozen=True, slots=True)
class How:
    """The settings of a search: `threads`, whole states instead of fingerprints (`exact`), and a folder for a `checkpoint`.

    `progress` is called after every level. With `keeps_steps`, local steps are kept on disk for the next search; those of a
    custom model only with `keeps_own_steps`, as they may depend on any file or variable. All local steps taken are checked
    against the specifications that the scenario refines, and those named in `refines`. `node` replaces the implementation that is
    explored. The workers of a `cluster` share the states of a search. The hazards in `forbids` count as violations. `invariants`
    are added to those of a scenario that is explored by its name.
    """

    threads: int = 1
    exact: bool = False
    checkpoint: Path | None = None
    checkpoint_every_s: float = EVERY_S
    progress: Callable[[Exploration], object] | None = None
    keeps_steps: bool = False
    refines: tuple[str, ...] = ()
    node: str | None = None
    cluster: Cluster | None = None
    keeps_own_steps: bool = False
    forbids: tuple[str, ...] = ()
    invariants: Mapping[str, object] = field(default_factory=dict)
    guards: tuple[str, ...] = ()
    """The refinement checks tell which of these they reach. Each is named "specification.action.guard"."""
    skips_covered: bool = False
    """Whether a search of whole states omits those that others cover. Its counts are then not the pinned ones."""
    keeps_result: bool = False
    """Whether a finished search of a failover is kept in the cache, and taken from there."""
    explains: bool = False
    """Whether each hazard of a failover gets an answer (answers.py). That needs the covered states too."""
    suggests: bool = False
    """Whether further searches try fixes for the hazards in a user's files."""
    locates: bool = False
    """Whether a violation that the scenario does not expect is traced to lines of impl/ (locating.py)."""
    lists_hazards: bool = True
    """Whether the result of a complete search lists the hazards of the model. Each reached one costs a search and a Run."""
    demands: tuple[Demand, ...] = ()
    """The settings and specifications that the user has named (demands.py)."""


class Counterexample(NamedTuple):
    """A path of the model that violates a property.

    For a safety property, the last state of `way` is the bad one. A property of recovery or liveness is violated after that
    state, or in a run that repeats `loop` forever. Such a violation `needs_all_steps`: one that a bound has dropped might lead
    to the goal. If the goal is that of a theorem, `refines` has its specification.
    """

    property: str
    sentence: str
    way: Way
    loop: Way
    is_safety: bool
    needs_all_steps: bool = False
    refines: tuple[str, ...] = ()
    slow: SlowOrder | None = None


class NoCounterexample(Exception):
    """A property is violated, but a limit was reached before a counterexample was reconstructed."""

    def __init__(self, broken: Broken, limit: LimitReached) -> None:
        sentence = (
            f"{broken.property.sentence} Violated after {format_step_count(broken.depth)}, without a counterexample: {limit}."
        )
        super().__init__(sentence)
        self.broken = broken
        self.limit = limit


def explore(name: str, settings: Iterable[str], limits: Limits, how: How = How()) -> Result:
    """Explore the scenario of this name. The verdict is about the system; `as_expected` is whether the scenario expects it.

    With the settings of its file, every specification that the scenario refines must apply. With other settings, a
    specification may cease to apply, and `as_expected` is None for any verdict but the expected one.
    """
    settings = list(settings)
    scenario = load(name, settings, how.node).add_invariants(how.invariants)
    if scenario.system == "failover" and not scenario.options.get("workload") and {"election", "control_plane"} & {*how.refines}:
        # Without a workload it can be the model with informers, which has no mapping to these.
        return explore(name, [*settings, "workload=replicaset"], limits, how)
    if not settings and how.node is None:
        how = replace(how, refines=(*scenario.refines, *how.refines))
    result = explore_scenario(name, scenario, limits, how)
    if (explored := result.get_details(ExplorationDetails).scenario) and (path := find_shipped(name)):
        if settings or how.node:
            explored.origin = "changed"
        else:
            explored.origin = "shipped"
            explored.description = read_comment(path)
            explored.control = scenario.format_control()
    if (settings or how.forbids or how.invariants) and not result.get_details(ExplorationDetails).as_expected:
        message = "" if result.verdict is Verdict.HOLDS else result.message
        return replace(result, message=message, details=result.details | ExplorationDetails(as_expected=None))
    return result


def explore_scenario(name: str, scenario: Scenario, limits: Limits, how: How = How()) -> Result:
    """Explore a scenario, or return the result that an earlier run has kept. `name` is its name in the result."""
    if scenario.system == SWEEP:
        return explore_sweep(name, scenario, limits, how)
    has_other_inputs = how.checkpoint or how.cluster or any(map(is_file_name, (*scenario.refines, *how.refines)))
    if not how.keeps_result or scenario.system not in KEPT_SYSTEMS or has_other_inputs:
        return _search_scenario(name, scenario, limits, how)
    switches = how.exact, how.explains, how.skips_covered, how.locates, how.lists_hazards
    entry = Entry[PackedResult]((name, scenario, how.refines, how.forbids, how.guards, how.demands, switches), PackedResult)
    if kept := entry.recall():
        return unpack_result(kept)
    result = _search_scenario(name, scenario, limits, how)
    if is_final(result) and not limits.is_reached():
        entry.keep(pack_result(result))
    return result


def explore_sweep(name: str, scenario: Scenario, limits: Limits, how: How, fitted: Fitted | None = None) -> Result:
    """Run a sweep, or those that were `fitted` to its files. Raises InvalidInput."""
    from kubeproof.conformance.scenarios.sweeping import sweep_scenario  # It loads all of the reference.
    from kubeproof.conformance.workers.processes import make_local_executor

    if how.exact or how.checkpoint:
        raise InvalidInput(name, None, "expected no --exact or --checkpoint for a sweep, which stores no states")
    refines = [*dict.fromkeys((*scenario.refines, *how.refines))]
    for spec in refines:
        if spec not in MAPS:
            raise InvalidInput("--refines", None, explain_unknown_value(spec, MAPS))
    scenario = msgspec.structs.replace(scenario, forbid=[*scenario.forbid, *how.forbids], refines=refines)
    return sweep_scenario(name, scenario, limits, how.cluster or make_local_executor(how.threads), fitted)


def _search_scenario(name: str, scenario: Scenario, limits: Limits, how: How) -> Result:
    started = time.perf_counter()
    designs = _import_designs(scenario, how)
    forbids = [id_ for id_ in how.forbids if all(id_ not in design.forbidden for design in designs.values())]
    scenario = msgspec.structs.replace(scenario, forbid=[*scenario.forbid, *forbids])
    if how.skips_covered:
        scenario.distinct = []
    model = scenario.model()
    mapping_files = [spec for spec in how.refines if is_file_name(spec)]
    requested_specs = [spec for spec in how.refines if spec not in mapping_files]
    check_refinement = _make_refinement_check(scenario.refines, requested_specs, model, how.guards)
    goals = _list_goals(scenario, requested_specs, model)
    checkpoint = _open_checkpoint(scenario, how)
    is_custom = is_own(scenario.system)
    exploration = _make_search(name, scenario, symmetry.tested(model) if is_custom else model, limits, how, checkpoint)
    # Only the compiled search has tables of local steps, which a checkpoint or the disk cache can restore.
    tables = exploration if isinstance(exploration, Exploration) else None
    resumed = checkpoint is not None and tables is not None and checkpoint.resume(tables)
    keeps_steps = how.keeps_own_steps if is_custom else how.keeps_steps and not _runs_program(scenario)
    key = saving.compute_cache_key(scenario.code(), *scenario.identity()) if keeps_steps and tables else ""
    recalled = known_steps.recall(key, tables.steps) if key and tables and not resumed else 0
    specs = [*dict.fromkeys((*scenario.refines, *how.refines))]
    account = SearchAccount(outside=coverage.find_inapplicable(scenario, model))
    demands = demand_budgets(model, how.demands, wants_all=is_custom or how.node is not None)
    demands += demand_forbidden_goals(scenario)
    account.demands += demands
    account.expects_rejection = scenario.property is not None and scenario.expects_violation(NOT_REFINED)
    answers = _prepare_answers(scenario, exploration, limits) if how.explains and not how.skips_covered else None
    is_finished = True
    try:
        violation = _explore(exploration, limits)
        if violation is not None and recalled and tables and tables.stored is not None:
            # Which shortest counterexample is found first depends on when each step became known: begin without any.
            with suppress(LimitReached):
                violation = _explore(Exploration(model, limits, exact=how.exact), limits) or violation
        is_violated = violation is not None
        lacking = (
            coverage.explain_narrow_bounds(scenario, exploration, is_violated=is_violated) if _is_exhausted(violation) else None
        )
        if violation is None or lacking:
            _confirm(scenario, model, None)
            _conclude(account, scenario, exploration, lacking)
            if how.lists_hazards:
                account.details |= _report_hazards(name, scenario, exploration, limits, answers)
        else:
            if scenario.system == "failover" and violation.property in scenario.invariants:
                violation = _prefer_ordinary_order(account, model, violation, limits)
            account.details |= save_counterexample(name, scenario, model, violation)
            if answers and (forbidden := account.details.violation) and forbidden.prevention and violation.way:
                forbidden.answer, _ = answers.find(violation.property, violation.way)
            account.findings.append(make_finding(model, violation))
            account.counterexample = [*violation.way, *violation.loop]
            if isinstance(exploration, WholeExploration):
                _conclude_independent(account, exploration)
        check_refinement(account, exploration, limits)
        for mapping in mapping_files:
            if mapping not in designs:
                _check_custom_mapping(account, name, scenario, exploration, mapping, limits)
            elif account.is_clean:
                designs[mapping].check(account, name, scenario, model, limits)
        if account.details.complete:
            decided = decide(account).properties
            refined = [find_refinement_map(spec, model) for spec in specs if spec not in mapping_files and spec in decided]
            _check_goals(account, name, scenario, refined, exploration, limits)
        if account.is_clean:
            account.outside |= dict.fromkeys(account.list_open(goals), "its specification does not apply")
            if not account.checked:
                account.gaps.append(Gap(GapKind.UNCHECKED, NOTHING_TO_CHECK))
            account.used |= find_used(demands, account, scenario, exploration, limits)
        if violation is None and not lacking:
            _compare_count(account, name, scenario, exploration.statistics.distinct)
    except NoCounterexample as violated:
        account.findings.append(Finding(violated.broken.property.id, str(violated), step=violated.broken.depth))
        account.details.steps = violated.broken.depth
        account.gaps.append(violated.limit.make_gap(account.list_open(specs)))
        is_finished = False  # the checkpoint stays, for a search with more time
    except Unrest as unrest:
        # The step never ends, so there is no state after it to which a counterexample could lead.
        account.findings.append(Finding(QUIESCENT, str(unrest)))
        key = ""  # The tables of local steps are unfinished, so they are not kept.
    except (LimitReached, WorkerLost) as stop:
        if account.is_clean:
            account.gaps.append(make_gap(stop, properties=())._replace(reason=_describe_limit(stop, account, exploration)))
            # The hazards found so far are at a small depth, so their paths are reconstructed without a limit.
            account.details |= _report_hazards(name, scenario, exploration, Limits(), answers)
            is_finished = False
        else:
            account.gaps.append(make_gap(stop, properties=account.list_open(specs)))
    if how.locates and _has_surprise_in_reference(scenario, account):
        from kubeproof.conformance.scenarios.locating import locate_first_finding  # It loads the API server.

        locate_first_finding(account, model, scenario.model, limits)
    if checkpoint is not None and is_finished:
        checkpoint.forget()
    computed = tables.steps.computed if tables else exploration.statistics.generated
    seconds = tables.learning_s if tables else 0.0
    if key and tables and computed > recalled:
        known_steps.keep(key, tables.steps)
    as_pinned = scenario.get_pinned_count() in (None, exploration.statistics.distinct) or _count_only_warns(name, scenario)
    has_all_specs = decide(account).not_judged.keys().isdisjoint(specs)
    account.details.bounds = coverage.describe_bounds(scenario, model, coverage.count_dropped_steps(exploration))
    account.details |= collect_statistics(exploration) | ExplorationDetails(
        resumed=resumed,
        local_steps=computed - recalled,
        local_step_seconds=round(seconds, 3),
        expected=scenario.expected,
        expected_property=scenario.property,
    )
    if scenario.system == "failover":
        account.details.settings = scenario.format_settings()
        account.details.assumed = [*OUTSIDE_FAILOVER] if model.is_whole else UNSET
        if isinstance(exploration, WholeExploration) and account.details.complete:
            account.details.limits = exploration.list_applied_limits() or UNSET
        refuted = {finding.property for finding in account.findings}
        account.gaps += [Gap(GapKind.UNREAD, reason, (id_,)) for id_, reason in model.undecided.items() if id_ not in refuted]
    else:
        account.details.sizes = dict(scenario.size)
        account.details.scenario = coverage.describe_scenario(scenario, model)
        for design in designs.values():
            account.details.scenario.claims = design.claims | account.details.scenario.claims
    if release := scenario.find_release():
        account.details.release = release.value
        account.details.cluster_release = choose_release(scenario.release).cluster_release
    result = account.make_result(name, [*coverage.list_property_ids(model), *specs, *goals], time.perf_counter() - started)
    if result.verdict is Verdict.HOLDS and scenario.expected is Verdict.VIOLATED:
        result = replace(result, message=f"expected a violation of {scenario.property or 'a property'}, found none")
    as_expected = as_pinned and has_all_specs and scenario.expects(result.verdict, result.property)
    return replace(result, details=result.details | ExplorationDetails(as_expected=as_expected))


def _import_designs(scenario: Scenario, how: How) -> dict[str, RefinedDesign]:
    """Return those of the files in `refines` that have a design. Raises InvalidInput."""
    files = [spec for spec in how.refines if is_file_name(spec) and has_design(spec)]
    if not files:
        return {}
    from kubeproof.conformance.scenarios.refined_designs import RefinedDesign  # It loads all of the reference.

    return {file: RefinedDesign.load(file, scenario, how.forbids) for file in files}


def _has_surprise_in_reference(scenario: Scenario, account: SearchAccount) -> bool:
    """Return whether the first finding is not the expected one, and the explored code is that of impl/."""
    if scenario.node or not account.findings:
        return False
    first = account.findings[0]
    return not scenario.expects_violation(first.code or first.property)


def _list_goals(scenario: Scenario, requested: Iterable[str], model: Model) -> list[str]:
    """Return the goals that apply to a scenario. Raises InvalidInput if it forbids or leaves out another one."""
    goals: list[str] = []
    for spec in dict.fromkeys((*scenario.refines, *requested)):
        with suppress(InvalidInput):  # The result says why the specification does not apply.
            goals += list_theorems(find_refinement_map(spec, model))
    for key, ids in ("forbid", scenario.forbid), ("leaves_out", scenario.leaves_out):
        for id_ in filter(is_goal, ids):
            if id_ not in goals:
                problem = (
                    explain_unknown_value(id_, goals) if goals else f"expected the goal of a specification in refines, got {id_}"
                )
                raise InvalidInput(key, None, problem)
    return goals


def _describe_limit(limit: Exception, account: SearchAccount, search: Search) -> str:
    if account.details.complete:
        return f"{limit} before all steps and goals were checked: raise it, or explore a smaller size"
    if not search.statistics.depth:
        return f"{limit} at the start of the search"
    return f"{limit} when the search was {format_step_count(search.statistics.depth)} deep"


def _is_exhausted(violation: Counterexample | None) -> bool:
    """Return whether the search has visited all states, so that its outcome depends on the steps that bounds have dropped."""
    return violation is None or violation.needs_all_steps


def _open_checkpoint(scenario: Scenario, how: How) -> Checkpoint | None:
    """Open the checkpoint, which is valid for the same search of the same program only."""
    if how.checkpoint is None:
        return None
    key = saving.compute_cache_key([*scenario.code(), *ENGINE.rglob("*.py")], *scenario.identity())
    node = scenario.node or ""
    has_command = _runs_program(scenario) and not os.path.isdir(node)  # The key has the digest of a checkout.
    return Checkpoint(
        how.checkpoint,
        f"{key} {how.exact} {sorted(scenario.leaves_out)} {''.join(sorted(scenario.forbid))}",
        how.checkpoint_every_s,
        shlex.split(node) if has_command else (),
    )


def _make_search(name: str, scenario: Scenario, model: Model, limits: Limits, how: How, checkpoint: Checkpoint | None) -> Search:
    if model.symmetry is not None and (how.exact or model.eventually):
        reason = "--exact" if how.exact else "a liveness property"
        problem = f"{reason} must keep apart the states that this scenario merges as symmetric: add --set symmetry=false"
        raise InvalidInput(name, None, problem)

    def finish_level(exploration: Exploration) -> None:
        if checkpoint is not None:
            checkpoint.save_if_due(exploration)
        if how.progress is not None:
            how.progress(exploration)

    if model.is_whole and checkpoint is None and how.cluster is None:
        return WholeExploration(model, limits, how.progress, skips_covered=how.skips_covered)
    if how.cluster is None:
        numbered = _should_number_states(scenario, how)
        return Exploration(model, limits, threads=how.threads, numbered=numbered, exact=how.exact, progress=finish_level)
    if model.recoverable or model.eventually:
        raise InvalidInput("--ray", None, f"expected no liveness, which needs all states on one machine, got {name}")
    cluster = how.cluster
    return DistributedExploration(model, limits, cluster.gather, cluster.size, processes=how.threads, progress=finish_level)


def _should_number_states(scenario: Scenario, how: How) -> bool:
    """Return whether a violation is known to come, so that recording the paths at once saves the second search for them."""
    # A numbered search has one thread, and which shortest path it finds depends on the steps that it has restored.
    if how.threads > 1 or how.keeps_steps or how.keeps_own_steps or how.checkpoint is not None:
        return False
    return scenario.expected is Verdict.VIOLATED and scenario.get_pinned_count() is not None


def _explore(exploration: Search, limits: Limits) -> Counterexample | None:
    """Explore everything, and make a counterexample for the first property that does not hold."""
    model = exploration.model
    try:
        exploration.run()
    except liveness.NotReached as broken:
        return Counterexample(broken.property.id, broken.property.sentence, broken.lasso.way, broken.lasso.loop, False, True)
    except Broken as broken:
        if isinstance(exploration, WholeExploration):
            return Counterexample(broken.property.id, broken.property.sentence, exploration.find_path_to(broken.state), [], True)
        numbered = exploration.stored is not None
        try:
            violated, way = (broken.property, way_to(exploration, broken.state)) if numbered else shortest(model, limits)
        except LimitReached as limit:
            raise NoCounterexample(broken, limit) from None
        return Counterexample(violated.id, violated.sentence, way, [], violated in model.always)
    return None


def _prefer_ordinary_order(account: SearchAccount, model: Model, violation: Counterexample, limits: Limits) -> Counterexample:
    from kubeproof.conformance.scenarios.orders import prefer_ordinary  # It loads the model of failovers.

    way, slow, gaps = prefer_ordinary(model, violation.property, violation.way, limits)
    account.gaps += gaps
    return violation._replace(way=way, slow=slow)


def _prepare_answers(scenario: Scenario, exploration: Search, limits: Limits) -> AnyAnswers | None:
    if scenario.system not in KEPT_SYSTEMS or not isinstance(exploration, WholeExploration):
        return None
    from kubeproof.conformance.scenarios.answers import prepare_answers  # It loads the model of failovers.

    return prepare_answers(scenario, exploration, limits)


def _report_hazards(
    name: str, scenario: Scenario, exploration: Search, limits: Limits, answers: AnyAnswers | None
) -> ExplorationDetails:
    """List each hazard of the model, with a shortest path and its Run if the search has reached it."""
    model = exploration.model
    hazards = []
    for situation in model.observable:
        if (situation.components or 0) > len(model.component_names):
            continue
        hazard = ExploredHazard(situation.id, _deny(situation.sentence), prevention=model.preventions.get(situation.id))
        if situation.id in exploration.witnessed:
            alone = replace(model, always=(situation,), may_end=None, sometimes=(), observable=(), recoverable=(), eventually=())
            way = (
                exploration.find_path_to_witness(situation.id)
                if isinstance(exploration, WholeExploration)
                else shortest(alone, limits)[1]
            )
            if answers and way:
                hazard.answer, way = answers.find(situation.id, way)
            path = _write_run(name, f"-{situation.id}", msgspec.structs.replace(scenario, forbid=[situation.id]), model, way)
            hazard.sentence = situation.sentence
            _attach_run(hazard, name, scenario, model, way, path)
        hazards.append(hazard)
    return ExplorationDetails(observable=hazards or UNSET)


def _attach_run(hazard: ExploredHazard, name: str, scenario: Scenario, model: Model, way: Way, path: Path) -> None:
    """Mark a hazard as reached by these steps, whose Run is at `path`."""
    story = recorded.describe_steps(model, way)
    hazard.steps = number_steps(story)
    hazard.sentences = story
    hazard.summary = _summarize_path(model, way)
    hazard.run = str(path)
    hazard.replay = _format_replay_command(name, scenario, path)
    if last := _locate_last_step(model, way):
        hazard.actor = last.actor
        hazard.step = last.step
        hazard.line = last.line


def _deny(sentence: str) -> str:
    """Return the sentence of a hazard that was not reached, so that it does not read as if that had happened."""
    first_word = sentence.partition(" ")[0]
    is_ordinary = first_word == "A" or first_word.istitle()  # A name such as CronJob keeps its capitals.
    return f"In no explored state is it true that {sentence[0].lower() + sentence[1:] if is_ordinary else sentence}"


def _conclude(account: SearchAccount, scenario: Scenario, exploration: Search, lacking: str | None) -> None:
    """Account for a complete search without a violation: what it is `lacking`, and its witnesses."""
    account.details.complete = True
    if exploration.model.validate is not None:
        exploration.model.validate(exploration.taken_steps())
    if lacking:
        account.gaps.append(Gap(GapKind.LIMIT, lacking, limit=Limit.SIZE))
        return
    account.outside = coverage.find_unchecked(scenario, exploration)
    account.checked = [id_ for id_ in coverage.list_property_ids(exploration.model) if id_ not in account.outside]
    witnesses = [witness.id for witness in exploration.model.sometimes if witness.id in account.checked]
    missed = [id_ for id_ in witnesses if id_ not in exploration.witnessed]
    message = f"no explored state reaches {', '.join(missed)}, which must be possible"
    account.findings += [Finding(id_, message, NOT_WITNESSED) for id_ in missed]


def _compare_count(account: SearchAccount, name: str, scenario: Scenario, distinct: int) -> None:
    pinned = scenario.get_pinned_count()
    if pinned in (None, distinct):
        return
    difference = f"expected {pinned} states at this size, got {distinct}"
    if _count_only_warns(name, scenario):
        account.details.other_count = f"{difference}; if only kubeproof has changed, pin the new count"
    else:
        account.add_other_count(difference)


def _count_only_warns(name: str, scenario: Scenario) -> bool:
    """Return whether a user has pinned the states of the reference's Kubernetes, which each correction of that can change."""
    return scenario.system in OF_KUBERNETES and find_shipped(name) is None


def _conclude_independent(account: SearchAccount, search: WholeExploration) -> None:
    """Account for the independent invariants of a search that has gone on after its first violation."""
    independent = search.model.independent
    for id_, broken in [*search.broken.items()][1:]:
        if id_ in independent or next(iter(search.broken)) in independent:
            message = f"{broken.property.sentence} Violated after {format_step_count(broken.depth)}."
            account.findings.append(Finding(id_, message, step=broken.depth))
    remaining = account.list_open(independent)
    if search.stopped_by:
        account.gaps.append(search.stopped_by.make_gap(remaining))
    elif search.is_complete:
        account.checked += remaining


def _make_refinement_check(
    own: Iterable[str], requested: Iterable[str], model: Model, guards: Sequence[str]
) -> Callable[[SearchAccount, Search, Limits], None]:
    """Make the function that checks the explored steps against specifications: the scenario's `own`, and the `requested` ones.

    A specification that does not apply to the model is reported as not checked. If all else holds, a requested one raises
    InvalidInput instead.
    """
    # This rejects a specification that does not apply before the search starts.
    for name in requested:
        find_refinement_map(name, model)

    def check(account: SearchAccount, exploration: Search, limits: Limits) -> None:
        sentences: list[str] = []
        refines: dict[str, RefinementCounts] = {}
        list_taken = cache(lambda: [*exploration.taken_steps()])
        for name in dict.fromkeys((*own, *requested)):
            try:
                mapping = find_refinement_map(name, model)
                refined = refine(mapping, model, list_taken(), limits, guards=guards)
            except InvalidInput as problem:
                if account.is_clean and name in requested:
                    raise
                account.outside[name] = str(problem)
                continue
            refines[name] = refined.make_details()
            if refined.refused:
                lines = refined.describe_rejection(model)
                summary = f"the specification {name} forbids {format_step_count(len(refined.refused))}: {lines[-1]}."
                message = " ".join([summary, *explain_hypotheses(mapping.specification, refined)])
                sentences += [message, *lines]
                rejection = Rejection(mapping.specification, refined.refused, list_taken(), exploration.statistics.depth)
                account.add_rejection(Finding(name, message, NOT_REFINED), rejection)
            elif account.details.complete and not account.gaps:
                account.checked.append(name)
        if refines:
            account.details.refines = refines
        if sentences and not account.details.evidence:
            account.details.evidence = [Evidence(None, None, sentence) for sentence in sentences]

    return check


def _check_custom_mapping(
    account: SearchAccount, name: str, scenario: Scenario, search: Search, file: str, limits: Limits
) -> None:
    """Check a model that holds so far against the specification of a user's mapping."""
    if not account.is_clean:
        return
    model = search.model
    with import_mapping(file) as mapping:
        compared = compare(mapping, model, limits)
        if not compared.problem:
            _check_goals(account, name, scenario, [mapping], search, limits)
    spec = mapping.specification.name
    account.details.refines = (account.details.refines or {}) | {file: compared.make_details()}
    if compared.problem:
        departure = Counterexample(NOT_REFINED, "", compared.way, [], False, refines=(recorded.CUSTOM_MAPPING,))
        account.details |= save_counterexample(name, scenario, model, departure)
        account.details.replay = UNSET  # a replay has no mapping, so it would not find this
        message = f"The model departs from {spec} after {format_step_count(len(compared.way))}: {compared.problem}."
        account.findings.append(Finding(file, message, NOT_REFINED, step=len(compared.way)))
    elif any(compared.actions.values()):
        account.checked.append(file)
    else:
        reason = f"{file} maps all states to the same one, so no step was checked against {spec}"
        account.gaps.append(Gap(GapKind.UNCHECKED, reason, ()))


def _check_goals(
    account: SearchAccount,
    name: str,
    scenario: Scenario,
    mappings: Sequence[RefinementMap | StateMapping],
    search: Search,
    limits: Limits,
) -> None:
    """Check the theorems of specifications against which all steps of a complete search were checked.

    A run that misses a goal says more than a rejected step, so it becomes the main finding.
    """
    wanted = [mapping for mapping in mappings if list_theorems(mapping).keys() - scenario.leaves_out]
    outcomes = check_theorems(wanted, search, limits)
    for mapping in wanted:
        for id_, theorem in list_theorems(mapping).items():
            if id_ in scenario.leaves_out:
                continue
            lasso, unchecked, is_open = outcomes[id_]
            refined = recorded.CUSTOM_MAPPING if isinstance(mapping, StateMapping) else mapping.specification.name
            violation = lasso and Counterexample(id_, theorem.sentence, *lasso, False, True, (refined,))
            hazard = None if id_ in scenario.forbid else _find_hazard(mapping, theorem.name, search.model)
            if unchecked:
                account.outside[id_] = unchecked
                if is_open and account.is_clean:
                    reason = f"{id_} was not checked, as {unchecked}: {UNCHECKED_GOAL_HINT}"
                    account.gaps.append(Gap(GapKind.UNSETTLED, reason, ()))
            elif hazard is not None:
                account.outside[id_] = f"Kubernetes as released does not guarantee it: see the hazard {hazard}"
                entry = ExploredHazard(id_, f"No explored run misses this goal: {theorem.sentence}")
                entry.prevention = search.model.preventions.get(hazard)
                if violation:
                    _attach_missed_goal(entry, name, scenario, search.model, violation)
                account.details.observable = [*(account.details.observable or ()), entry]
            elif violation is None:
                account.checked.append(id_)
            elif any(finding.property in outcomes for finding in account.findings):
                # An earlier goal has already supplied the counterexample.
                account.findings.append(Finding(id_, theorem.sentence, step=len(violation.way)))
            else:
                account.details |= save_counterexample(name, scenario, search.model, violation)
                if isinstance(mapping, StateMapping):
                    account.details.replay = UNSET  # A replay imports no mapping, so it would not find this.
                ending = "the steps after them can repeat forever" if violation.loop else "the system can then stay as it is"
                message = f"{theorem.sentence} Violated after {format_step_count(len(violation.way))}: {ending}."
                account.findings.insert(0, Finding(id_, message, step=len(violation.way)))
                account.counterexample = [*violation.way, *violation.loop]


def _find_hazard(mapping: RefinementMap | StateMapping, theorem: str, model: Model) -> str | None:
    """Return a hazard of the model that refutes a theorem."""
    refuting = mapping.hazards.get(theorem, ()) if isinstance(mapping, RefinementMap) else ()
    return next((hazard.id for hazard in model.observable if hazard.id in refuting), None)


def _attach_missed_goal(hazard: ExploredHazard, name: str, scenario: Scenario, model: Model, missed: Counterexample) -> None:
    """Mark a hazard as reached by a run that misses a goal."""
    way = [*missed.way, *missed.loop]
    path = _write_run(name, f"-{missed.property}", scenario, model, way, missed.refines)
    hazard.sentence = f'Kubernetes can miss the goal "{missed.sentence.removesuffix(".")}".'
    _attach_run(hazard, name, scenario, model, way, path)


def collect_statistics(exploration: Search) -> ExplorationDetails:
    statistics = exploration.statistics
    events, labels = exploration.coverage()
    labels = Counter({label: count for label, count in labels.items() if label not in exploration.model.bounds})
    return ExplorationDetails(
        distinct=statistics.distinct,
        generated=statistics.generated,
        depth=statistics.depth,
        levels=statistics.levels,
        outside=statistics.outside,
        ends=statistics.ends,
        budgets=dict(exploration.model.budgets),
        witnessed=exploration.witnessed,
        events=dict(events),
        labels=dict(labels),
        never=_list_never_taken(events) + _list_never_taken(labels),
        collision_probability=exploration.collision_probability(),
    )


def _list_never_taken(counts: Counter[str]) -> list[str]:
    return sorted(name for name, count in counts.items() if not count)


# ---- the counterexample


def make_finding(model: Model, violation: Counterexample) -> AnyFinding:
    """Return what should hold, after how many steps it does not, and for which objects if the model names them."""
    narration = recorded.narrate_path(model, violation.way)
    conflict = f": {narration[-1].conflict}" if narration and narration[-1].conflict else ""
    outcome = "The hazard is reached" if violation.property in model.preventions else "Violated"
    message = f"{violation.sentence} {outcome} after {format_step_count(len(violation.way))}{conflict}."
    return Finding(violation.property, message, step=len(violation.way))


def _runs_program(scenario: Scenario) -> bool:
    if not scenario.node:
        return False
    from kubeproof.conformance.nodes.catalogue import is_program  # It loads all of Raft.

    return is_program(scenario.node)


def _confirm(scenario: Scenario, model: Model, way: Way | None) -> None:
    """Take a path again on third-party nodes, if the scenario has any."""
    if scenario.node:
        from kubeproof.conformance.nodes.retake import confirm

        confirm(model, way)


def save_counterexample(name: str, scenario: Scenario, model: Model, violation: Counterexample) -> ExplorationDetails:
    """Keep the path as a Run, which the trace checker must reject if a safety property is violated, and accept otherwise."""
    way = [*violation.way, *violation.loop]
    _confirm(scenario, model, way)
    path = _write_run(name, "", scenario, model, way, violation.refines)
    if model.record is not None:
        expected = Verdict.VIOLATED if violation.is_safety else Verdict.HOLDS
        checked = check_file(str(path), "run", Limits())
        assert checked.verdict is expected, (
            f"the trace checker says {checked.verdict} of the counterexample {path}: {checked.message}"
        )
    story = recorded.describe_steps(model, way)
    steps = number_steps(story)
    prevention = model.preventions.get(violation.property)
    summary = _summarize_path(model, violation.way)
    explored = ExploredViolation(violation.property, violation.sentence, steps, summary, prevention, story)
    explored.slow = violation.slow or UNSET
    return ExplorationDetails(
        steps=len(violation.way),
        loop=len(violation.loop) or UNSET,
        needs_all_steps=violation.needs_all_steps or UNSET,
        counterexample=str(path),
        replay=_format_replay_command(name, scenario, path),
        evidence=[Evidence(str(path), None, sentence) for sentence in steps],
        at=_locate_last_step(model, violation.way) or UNSET,
        prevention=prevention or UNSET,
        violation=UNSET if violation.property == NOT_REFINED else explored,
        sentences=explored.sentences if violation.property == NOT_REFINED else UNSET,
    )


def _summarize_path(model: Model, way: Way) -> PathSummary:
    narration = recorded.narrate_path(model, way)
    key_steps = [step.gist for step in narration if step.gist]
    faults = [step.fault for step in narration if step.fault]
    cause = next((step.cause for step in reversed(narration) if step.fault), "")
    client = next((step.client for step in reversed(narration) if step.fault), "")
    conflict = narration[-1].conflict if narration else ""
    code = narration[-1].code if narration else ""
    return PathSummary(faults if key_steps else None, key_steps, conflict, cause, client, code or UNSET)


def _write_run(name: str, suffix: str, scenario: Scenario, model: Model, way: Way, refines: Sequence[str] = ()) -> Path:
    """Write a path as a Run in a new temporary folder."""
    path = make_evidence_folder() / f"{Path(name).stem}{suffix}.ndjson"
    with write_atomically(str(path)) as file:
        recorded.write(file, f"kubeproof explore {name}", scenario, model, way, refines)
    return path


def _locate_last_step(model: Model, way: Way) -> LastStep | None:
    """Return the actor, the number and the line in the Run of the last step, if each step is narrated and is one line."""
    narration = recorded.narrate_path(model, way) if model.record is None else ()
    return LastStep(narration[-1].actor, step=len(way), line=len(way) + 1) if narration else None


def _format_replay_command(name: str, scenario: Scenario, path: Path) -> str:
    return shlex.join(["kubeproof", "replay", str(path), *_list_replay_options(name, scenario)])


def _list_replay_options(name: str, scenario: Scenario) -> tuple[str, ...]:
    """Return the options without which the Run cannot be replayed."""
    node = () if scenario.node is None else ("--node", scenario.node)
    return (*node, "--model", name) if is_own(scenario.system) else node
