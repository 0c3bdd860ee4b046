"""Explores a scenario of the system `sweep` (conformance/sweep), assembles its result, and repeats its Runs.

The Run of a hazard or a violation is the story of one branch. Its header has the scenario and the fault, which determine it.
"""

import shlex
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import msgspec
from msgspec import UNSET
from msgspec.structs import replace

from kubeproof.conformance.catalogue import SWEEP
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import Interrupted
from kubeproof.conformance.run.replay.difference import ReplayMismatch
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.exploration import (
    ExplorationDetails,
    ExploredHazard,
    ExploredViolation,
    PathSummary,
    SweepOutcome,
    SweepSummary,
)
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import Event, Header, LineSink, write_run
from kubeproof.conformance.run.settings.failures import SWEEP as ENGINE
from kubeproof.conformance.run.settings.failures import name_failure
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.run.text.story import number_steps
from kubeproof.conformance.scenarios.recorded import SENTENCE
from kubeproof.conformance.scenarios.scenario import Scenario, validate_scenario
from kubeproof.conformance.sweep.branch import Branch
from kubeproof.conformance.sweep.clients import RETRY_S
from kubeproof.conformance.sweep.faults import KINDS, STORY, Fault
from kubeproof.conformance.sweep.hazards import PREVENTIONS, explain_unreached
from kubeproof.conformance.sweep.plan import Plan
from kubeproof.conformance.sweep.search import Example, Group, Likeness, Tally, run_sweep
from kubeproof.conformance.sweep.story import (
    ELECTION,
    FINDING,
    RELEASE,
    Step,
    Story,
    select_key_steps,
    tell_branch,
)
from kubeproof.conformance.systems.kubernetes.simulation.convergence import CONVERGENCE
from kubeproof.conformance.workers.executor import Executor
from kubeproof.impl.release import Release

KEY_STEPS = 5
"""So many steps of a story fit on the first screen, besides its finding."""
UNCHANGED = "no fault has changed anything: each branch has the same writes, errors, watches and leaders as the run without one"
ARGUMENTS = ("process", "sent_ms", "target", "until_ms", "write", "is_cited", "delays")


class SavedBranch(msgspec.Struct, forbid_unknown_fields=True, omit_defaults=True):
    """The options in the header of a Run."""

    size: dict[str, int]
    options: dict[str, bool | str]
    release: str
    fault: Fault | None
    property: str
    hazard: str | None
    """The hazard that explains why the property is violated."""
    ends_at_finding: bool = False
    """Older Runs have all steps of their branch, and tell the release of a Lease as an `election`."""
    given: dict[str, Any] = {}
    invariants: dict[str, Any] = {}
    includes_cited: bool = False
    """Older Runs omit the write of their finding if it has changed nothing."""


@dataclass
class Fitted:
    """The sweeps that a user's files become, and all that is known before them."""

    scenarios: list[Scenario] = field(default_factory=list)
    account: Account = field(default_factory=Account)
    scope: list[str] = field(default_factory=list)
    is_timed: bool = True
    """Whether the cluster has all of the user's settings that decide how it recovers."""
    has_own_workloads: bool = False
    """Whether the files have manifests, so that no built-in workload stands in for them."""
    write_limits: Mapping[str, float] = field(default_factory=dict)
    """How many seconds a client's write may take, by story."""


def sweep_scenario(name: str, scenario: Scenario, limits: Limits, executor: Executor, fitted: Fitted | None = None) -> Result:
    """Try all faults of a scenario. The specifications that it `refines` must be among what is checked.

    Raises InvalidInput, and Interrupted after Ctrl-C.
    """
    started = time.perf_counter()
    _require_fitting(scenario)
    own = fitted.scenarios if fitted else [scenario]
    plans = [*map(_make_plan, own)]
    scenarios = {plan.name: each for plan, each in zip(plans, own, strict=True)}
    tally = run_sweep(plans, limits, executor, scenario.forbid)
    is_complete = tally.faults is not None and tally.tried == len(tally.faults)
    account = _make_account(scenario, plans, tally, fitted, is_complete=is_complete)
    details = ExplorationDetails(
        sweep=_summarize(plans or [_make_plan(scenario)], tally, fitted),
        complete=is_complete,
        observable=[_report_hazard(name, scenarios, id_, example) for id_, example in sorted(tally.hazards.items())] or UNSET,
        release=choose_release(scenario.release).model.value,
        cluster_release=choose_release(scenario.release).cluster_release,
    )
    decision = decide(account)
    message = None
    if tally.violation and decision.violations:
        path, sentences, summary, finding = _save(name, scenarios[tally.violation.workload], tally.violation)
        message = decision.explain().replace(tally.violation.finding.message, finding.message)
        details |= ExplorationDetails(
            counterexample=path,
            replay=_format_replay_command(path),
            steps=len(sentences),
            violation=ExploredViolation(finding.property, finding.message, number_steps(sentences), summary, None, sentences),
            evidence=[Evidence(path, None, step) for step in number_steps(sentences)],
        )
    details.as_expected = decision.verdict is Verdict.HOLDS
    result = decision.make_result(name, "exploration", details, message=message, seconds=time.perf_counter() - started)
    if tally.is_interrupted:
        raise Interrupted(result)
    return result


def _make_account(
    scenario: Scenario, plans: Sequence[Plan], tally: Tally, fitted: Fitted | None, *, is_complete: bool
) -> Account:
    account = tally.make_account()
    has_gaps = bool(account.gaps or (fitted and fitted.account.gaps))
    # A violation cuts its own branch short, even if that is the last one. A forbidden hazard does not.
    if tally.violation and not (is_complete and tally.violation.finding.excuse):
        account.gaps.append(Gap(GapKind.STOPPED, "the sweep has stopped at its first violation"))
    elif tally.faults == []:
        if not has_gaps:
            account.gaps.append(Gap(GapKind.UNCHECKED, "the selected moments of this schedule have no fault of these kinds"))
    elif is_complete:
        if all(likeness.is_unchanged for likeness in tally.outcomes):
            account.gaps.append(Gap(GapKind.UNCHECKED, UNCHANGED))
        for spec in scenario.refines:
            if spec not in (*account.checked, *(finding.property for finding in account.findings)):
                reason = account.outside.get(spec, "a sweep has no mapping to it")
                if fitted:  # The specifications have only some of what a user's workload may do.
                    account.outside[spec] = reason
                else:
                    account.gaps.append(Gap(GapKind.UNCHECKED, f"{spec} was not checked: {reason}", (spec,)))
    for id_ in scenario.forbid:
        if reason := explain_unreached(id_, plans, has_own_workloads=bool(fitted and fitted.has_own_workloads)):
            account.gaps.append(Gap(GapKind.UNCHECKED, f"{id_} was not checked, as {reason}", (id_,)))
        elif tally.tried:
            account.checked.append(id_)
    for kind in filter(KINDS.__contains__, str(scenario.options.get("fault", "")).split(",")):
        problem = f"the selected moments of this schedule have no fault {name_failure(ENGINE, kind)}"
        account.demands.append(Demand(DemandKind.VALUE, kind, problem, "select other `moments`, or omit this fault"))
    account.used.update(Demand(DemandKind.VALUE, kind) for group in tally.outcomes.values() for kind in group.faults)
    account.extend(_account_for_stories(plans, tally))
    if fitted:
        account.gaps += _list_slow_writes(tally, fitted.write_limits)
        account.extend(fitted.account)
        if not fitted.is_timed:  # What the sweep lacks may be what lets the real cluster recover.
            stuck = [each for each in account.findings if each.property == CONVERGENCE]
            account.findings = [each for each in account.findings if each not in stuck]
            account.gaps += [Gap(GapKind.UNSETTLED, f"in this imitation, {each.message}") for each in stuck]
    return account


def _account_for_stories(plans: Sequence[Plan], tally: Tally) -> Account:
    """Demand that each story changes something in some branch, since one that does so vouches for no other."""
    account = Account()
    changing = {likeness.story for likeness in tally.outcomes if not likeness.is_unchanged}
    for story in dict.fromkeys(story for plan in plans if plan.given and STORY in plan.faults for story in plan.given.stories):
        problem = f'the story "{story}" has changed nothing in any branch'
        demand = Demand(DemandKind.VALUE, f"story {story}", problem, "let it last longer or hit another process, or remove it")
        account.demands.append(demand)
        if story in changing:
            account.used.add(demand)
    return account


def _list_slow_writes(tally: Tally, limits: Mapping[str, float]) -> Iterator[Gap]:
    """Yield the stories in which a write exceeds its limit, by more than the pause before the client's last attempt."""
    for story, limit_s in limits.items():
        waits = [group.most_wait_ms / 1000 for likeness, group in tally.outcomes.items() if likeness.story == story]
        if max(waits, default=0) > limit_s + RETRY_S:
            reason = f'in "{story}", a write takes {max(waits):.0f} s, but the limit api-writes is {limit_s:g} s'
            yield Gap(GapKind.UNSETTLED, reason, ())


def _require_fitting(scenario: Scenario) -> None:
    unusable = {
        "expected": scenario.expected is not Verdict.HOLDS,
        "distinct": scenario.distinct,
        "bug": scenario.bug,
        "leaves_out": scenario.leaves_out,
        "given": scenario.given,
        "plane": scenario.plane,
    }
    for key, is_given in unusable.items():
        if is_given:
            raise InvalidInput(key, None, f"expected none for the system {SWEEP}")
    if scenario.files:
        raise InvalidInput("files", None, "expected none: only `kubeproof explore` and `verify` read them")
    for id_ in scenario.forbid:
        if id_ not in PREVENTIONS:
            raise InvalidInput("forbid", None, explain_unknown_value(id_, PREVENTIONS))


def _make_plan(scenario: Scenario) -> Plan:
    own = {"given": scenario.given, "invariants": scenario.invariants, "release": scenario.find_release()}
    plan: Plan = scenario.maker()(**scenario.size, **scenario.options, **own)
    return plan


def _summarize(plans: Sequence[Plan], tally: Tally, fitted: Fitted | None) -> SweepSummary:
    plan = plans[0]  # They differ only in their workloads.
    groups = sorted(tally.outcomes.items(), key=lambda item: -item[1].faults.total())
    faults = tally.faults or ()
    excuse = tally.violation.finding.excuse if tally.violation else None
    return SweepSummary(
        workload=join_with_and(tally.schedules) if fitted else plan.name,
        faults=[kind for kind in plan.faults if kind != STORY],
        masters=plan.masters,
        nodes=plan.nodes,
        topology=plan.topology,
        seed=plan.seed,
        apply_ms=plan.apply_ms,
        selection=plan.moments,
        moments=len({(position, fault.moment) for position, fault in faults}),
        branches=len(faults),
        tried=tally.tried,
        outcomes=[_summarize_group(likeness, group) for likeness, group in groups],
        forbidden_hazard=excuse.id if excuse else None,
        schedules={workload: ending.work_ms for workload, ending in tally.schedules.items()},
        leaders=dict(pair for ending in tally.schedules.values() for pair in ending.leaders),
        invariants=[*dict.fromkeys(name for each in plans for name in each.invariants)],
        has_files=fitted is not None,
        assumptions=fitted.scope if fitted else [],
    )


def _summarize_group(likeness: Likeness, group: Group) -> SweepOutcome:
    outcome = likeness.outcome
    return SweepOutcome(
        elections=[*outcome.elections],
        created_pods=outcome.created_pods,
        has_unacknowledged_write=outcome.has_unacknowledged_write,
        hazards=[*likeness.hazards],
        faults=dict(group.faults),
        workload=likeness.workload,
        story=likeness.story,
        errors=[*outcome.errors],
        relists=[*outcome.relists],
        resumed_watches=[*outcome.resumed],
        exits=[*outcome.exits],
        remarks=[*outcome.remarks],
        is_finished=outcome.is_finished,
        work_ms=(group.least_work_ms, group.most_work_ms),
        wait_ms=group.most_wait_ms,
        is_unchanged=likeness.is_unchanged,
    )


def _report_hazard(name: str, scenarios: Mapping[str, Scenario], id_: str, example: Example) -> ExploredHazard:
    assert example.finding.excuse is not None
    path, sentences, summary, _ = _save(f"{Path(name).stem}-{id_}", scenarios[example.workload], example)
    return ExploredHazard(
        id_,
        example.finding.excuse.effect,
        number_steps(sentences),
        run=path,
        replay=_format_replay_command(path),
        step=len(sentences),
        line=len(sentences) + 1,
        summary=summary,
        sentences=sentences,
    )


def _format_replay_command(path: str) -> str:
    return shlex.join(["kubeproof", "replay", path])


# ---- Runs


def _save(name: str, scenario: Scenario, example: Example) -> tuple[str, list[str], PathSummary, AnyFinding]:
    """Run a branch again to tell its story. Return the path of its Run, its steps, those that matter, and its finding."""
    plan = _make_plan(scenario)
    finding = example.finding
    hazard = finding.excuse.id if finding.excuse else None
    saved = SavedBranch(
        scenario.size,
        scenario.options,
        plan.release.value,
        example.fault,
        finding.property,
        hazard,
        True,
        scenario.given,
        scenario.invariants,
        includes_cited=True,
    )
    steps, told = _list_steps(tell_branch(Branch(plan), example.fault, Limits()), saved)
    events = [*map(_make_event, steps)]
    header = Header(system=SWEEP, source=f"kubeproof explore {name}", options=msgspec.to_builtins(saved))
    path = make_evidence_folder() / f"{Path(name).stem}.ndjson"
    with write_atomically(str(path)) as file:
        write_run(file, header, events)
    key_steps = [step.sentence for step in (*select_key_steps(steps[:-1], KEY_STEPS), steps[-1])]
    summary = PathSummary([example.fault.kind] if example.fault else [], key_steps, "")
    return str(path), _list_sentences(events), summary, told or finding


def _list_steps(story: Story, saved: SavedBranch) -> tuple[list[Step], AnyFinding | None]:
    """Return the steps of a Run, of which the last tells its finding, and that finding."""
    fitting = (each for each in story.findings if (each.excuse.id if each.excuse else None) == saved.hazard)
    finding = next((each for each in fitting if each.property == saved.property), None)
    if finding is None:
        return story.steps, None
    if saved.includes_cited:
        story = story.include_cited(finding)
    if saved.ends_at_finding:
        steps = story.end_at(finding)
    else:
        steps = [step._replace(action=ELECTION) if step.action == RELEASE else step for step in story.steps]
    sentence = f"the check of {finding.property} finds that {finding.message}"
    return [*steps, Step(steps[-1].time_ms, steps[-1].machine, FINDING, sentence)], finding


def _make_event(step: Step) -> Event:
    details = msgspec.to_builtins({name: getattr(step, name) for name in ARGUMENTS if getattr(step, name) is not None})
    return Event(action=step.action, actor=step.machine, time_ms=step.time_ms, args={SENTENCE: step.sentence, **details})


def _list_sentences(events: Sequence[Event]) -> list[str]:
    return [str((event.args or {})[SENTENCE]) for event in events]


def restore_branch(
    header: Header, limits: Limits, stand_in: Release | None = None
) -> tuple[Callable[[LineSink], AnyFinding], list[str]]:
    """Run a saved branch. Return a function that writes its Run and returns its finding, and its steps. Raises InvalidInput."""
    try:
        saved = msgspec.convert(header.options, SavedBranch)
    except msgspec.ValidationError as error:
        raise InvalidInput("options", None, str(error)) from None
    scenario = Scenario(SWEEP, size=saved.size, options=saved.options, release=stand_in or saved.release)
    scenario = replace(validate_scenario("options", scenario), given=saved.given, invariants=saved.invariants)
    plan = _make_plan(scenario)
    if saved.fault and saved.fault not in Branch(plan).survey(limits)[1]:
        raise InvalidInput("fault", None, "expected one that this schedule has; if kubeproof has changed, explore again")
    steps, finding = _list_steps(tell_branch(Branch(plan), saved.fault, limits), saved)
    events = [*map(_make_event, steps)]

    def write(file: LineSink) -> AnyFinding:
        write_run(file, header, events)
        if finding is None:
            raise ReplayMismatch(len(events) + 1, "property", "a violation after this step", "none")
        return finding._replace(property=saved.hazard or saved.property)

    return write, _list_sentences(events)
