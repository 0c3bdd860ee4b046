"""Tells the hazards that searches have reached by their causes, each with its answer and the fixes that were tried."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple, TypeGuard

from msgspec import UnsetType, structs

from kubeproof.conformance.commands.explore.failover_claims import CAUSES, HARMS, OF_ELECTIONS
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.report.steps import merge_repeated_steps
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.exploration import ExploredHazard, HazardAnswer, SearchSize
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.hazard_impact.merging import AnswerRank, rank_answer
from kubeproof.conformance.systems.kubernetes.hazard_impact.recovery import TRANSIENT
from kubeproof.conformance.systems.kubernetes.hazard_impact.wording import list_grounds, state_causes, state_harm

OUTAGE = "outage"
OF_FAULTS = ("two_leaders", OUTAGE)
"""These hazards only restate a pause or a restore."""
STAGES = (*OF_FAULTS, "lost_write")
"""A fault does its further harm through these, so they share the block of such a harm."""
LONGER_LEASE = "lengthen its Lease, for which each failover then waits; `kubeproof failover --lease` says by how much"
TRIALS = {"removed": "the hazard is gone", "remains": "that is no fix", "unknown": "no search has decided that"}
ADDED = {
    "more_pods": "there can be surplus pods for some seconds",
    "overcommitted_node": "a kubelet may have to reject a pod, which is then replaced",
    "deleted_replacement": "a pod may restart once more",
}
"""The drawback of a fix that adds one of the transient hazards."""
OF_RESTORES = (OUTAGE, "lost_write", "duplicate_pod")


class Reached(NamedTuple):
    """A hazard that a search has reached, and where CI shows it. A custom model may have any meaning for an id."""

    hazard: ExploredHazard
    places: tuple[Place, ...]
    is_built_in: bool
    real_replicas: int | None = None
    """The replicas of the user's workload, if the search that has reached it has fewer."""

    @property
    def faults(self) -> list[str] | None:
        """The faults on its path, if the model tells them."""
        return self.hazard.summary.faults if self.hazard.summary else None

    @property
    def has_words(self) -> bool:
        """Whether its cause and its harm can be told in a few words."""
        is_explained = self.faults is not None or self.hazard.id in OF_ELECTIONS
        return self.is_built_in and self.hazard.id in HARMS and is_explained


def describe_hazards(reached: Sequence[Reached], *, has_files: bool = False) -> Iterator[Problem]:
    """Yield a problem for each cause. Those that last and need little come first.

    A user who `has_files` asks what is special about them. Without files, the hazards of Kubernetes itself are the answer.
    """
    groups: dict[str, list[Reached]] = {}
    for each in reached:
        groups.setdefault(_find_outcome(each, reached).hazard.id, []).append(each)
    for group in sorted(groups.values(), key=_rank_group):
        problem = describe_cause(sorted(group, key=lambda each: each.hazard.id not in STAGES), Heading.HAZARD)
        yield structs.replace(problem, is_common=has_files and all(_is_common(each.hazard) for each in group))


def _is_common(hazard: ExploredHazard) -> bool:
    """Whether any cluster has a hazard: it needs the restore of a backup, or no setting causes it and it heals by itself."""
    answer = hazard.answer
    if not answer:
        return False
    if hazard.id in OF_RESTORES:
        return all("restore" in cause.faults for cause in answer.causes)
    return hazard.id in TRANSIENT and bool(answer.recovery and answer.recovery.heals)


def _rank_group(group: Sequence[Reached]) -> list[AnswerRank]:
    """Hazards without an answer, such as those of a custom model, keep their order before the others."""
    return sorted(rank_answer(each.hazard.answer) for each in group if each.hazard.answer)


def _find_outcome(stage: Reached, reached: Sequence[Reached]) -> Reached:
    """Return the hazard in whose block one is told."""
    if stage.hazard.id not in STAGES or not (stage.faults and stage.has_words):
        return stage
    if stage.hazard.answer:  # Other harms have further causes, and a block has one line for these.
        if stage.hazard.id not in OF_RESTORES:
            return stage
        reached = [each for each in reached if each.hazard.id in OF_RESTORES]
    alike = [each for each in reached if each.faults == stage.faults and each.has_words]
    harms = [each for each in alike if each.hazard.id not in STAGES]
    return (harms or alike)[-1]


def describe_cause(group: Sequence[Reached], heading: Heading) -> Problem:
    """Return the problem of hazards that have the same faults. It has the steps to the last one."""
    main = group[-1]
    hazard = main.hazard
    steps = tuple(hazard.sentences or ())
    key_steps = hazard.summary.key_steps if hazard.summary and main.has_words else ()
    sentence = hazard.sentence.removesuffix(".")
    why = []
    fix = hazard.remains or state_prevention(hazard.prevention)
    if main.has_words:
        sentence, fix = _word_harms(group)
    tested = _list_tested_fixes(hazard)
    if main.real_replicas and hazard.answer and hazard.answer.extent:
        why.append(f"the search has fewer than your {main.real_replicas} replicas, so your numbers can differ")
    if _has_second_delay(hazard.found_with):
        why.append(f"the search that has found these steps allows {_count_delays(hazard.found_with)}")
    if hazard.summary and hazard.summary.conflict and hazard.summary.conflict not in key_steps:
        why.append(hazard.summary.conflict)
    return Problem(
        heading,
        sentence,
        ids=tuple(each.hazard.id for each in reversed(group)),
        places=main.places,
        why=tuple(why),
        steps=merge_repeated_steps(key_steps or steps),
        all_steps=steps,
        when=_state_conditions(hazard.id, hazard.answer) if hazard.answer else (),
        harm=tuple(state_harm(each.hazard.answer) for each in group if each.hazard.answer and each.hazard.answer.recovery),
        fixes=(*tested, *make_fixes(hazard.remains or "")) if tested else make_fixes(fix),
        notes=tuple(note_hazard(each.hazard, has_steps=each is not main) for each in reversed(group)),
    )


def _state_conditions(hazard: str, answer: HazardAnswer) -> tuple[str, ...]:
    """Return the line on the causes, unless the first line of the block has all of it."""
    first, *others = answer.causes
    if not (others or first.seconds or hazard in OF_ELECTIONS):
        return ()
    deeper = [cause for cause in answer.causes if _has_second_delay(cause.found_with)]
    usual = [cause for cause in answer.causes if cause not in deeper]
    if usual and deeper:
        return (f"{state_causes(usual)}; with a further delay, also if {state_causes(deeper)}",)
    return (state_causes(answer.causes),)


def _has_second_delay(size: SearchSize | UnsetType) -> TypeGuard[SearchSize]:
    return isinstance(size, SearchSize) and size.delays > 1


def _count_delays(size: SearchSize) -> str:
    return format_count(size.delays, "delay")


def _state_size(size: SearchSize) -> str:
    return f"{format_count(size.replicas, 'replica')} and at most {_count_delays(size)}"


def _list_tested_fixes(hazard: ExploredHazard) -> list[Fix]:
    """Return each confirmed change with its drawback. It names its workloads unless it is for all."""
    workloads: dict[Fix, list[str]] = {}
    for tried in hazard.fixes or ():
        if tried.outcome == "removed":
            drawback = ", and ".join(filter(None, [tried.drawback, *map(ADDED.get, tried.adds)]))
            workloads.setdefault(Fix(tried.change, is_tested=True, drawback=drawback), []).append(tried.workload)
    if len(workloads) == 1 and not hazard.remains:
        return [*workloads]
    return [structs.replace(fix, what=f"for {join_with_and(names)}, {fix.what}") for fix, names in workloads.items()]


def state_prevention(prevention: str | None) -> str:
    """Return the fix for a hazard from the words of its model."""
    return f"it is prevented by {prevention}" if prevention else ""


def _word_harms(group: Sequence[Reached]) -> tuple[str, str]:
    """Return the sentence and the fix."""
    faults = group[-1].faults
    summary = group[-1].hazard.summary
    cause = summary.cause if summary and summary.cause else _name_cause(faults)
    hazards = {each.hazard.id: each.hazard for each in group}
    if OUTAGE in hazards and "restore" not in (faults or ()):  # The size of the cluster is the cause of all that follows.
        effect = f"cut {summary.client} off from the API" if summary and summary.client else HARMS[OUTAGE].effect
        return f"{cause} can {effect}", hazards[OUTAGE].remains or f"run {hazards[OUTAGE].prevention}"
    if [*hazards] == ["two_leaders"] and faults and "pause" not in faults:
        return f"{cause} can {HARMS['two_leaders'].effect}", hazards["two_leaders"].remains or LONGER_LEASE
    told = [id_ for id_ in hazards if id_ not in OF_FAULTS] or [*hazards]
    effects = join_with_and(HARMS[id_].effect for id_ in told)
    fixes = [hazards[id_].remains or HARMS[id_].fix or state_prevention(hazards[id_].prevention) for id_ in told]
    return f"{_name_cause(faults)} can {effects}", "; ".join(dict.fromkeys(fixes))


def _name_cause(faults: Sequence[str] | None) -> str:
    if faults is None:
        return "a coordinated election"
    if not faults:
        return "without any fault, Kubernetes"
    return join_with_and(CAUSES[kind] + (f" ({count} times)" if count > 1 else "") for kind, count in Counter(faults).items())


def note_hazard(hazard: ExploredHazard, *, has_steps: bool) -> Note:
    """Return what `-v` adds about a hazard."""
    lines = [f"{hazard.id}: {hazard.sentence.removesuffix('.')}", state_prevention(hazard.prevention)]
    if has_steps:
        lines += hazard.steps or ()
    if hazard.found_with:
        lines.append(f"its steps were found with {_state_size(hazard.found_with)}")
    if hazard.answer and hazard.answer.extent and hazard.answer.extent.found_with:
        lines.append(f"its greatest harm was found with {_state_size(hazard.answer.extent.found_with)}")
    if hazard.answer:
        lines += list_grounds(hazard.answer)
    code = []
    for fix in hazard.fixes or ():
        lines.append("; ".join(filter(None, (f"tried for {fix.workload}: {fix.change}", TRIALS[fix.outcome], fix.caveat))))
        if fix.outcome == "removed":
            if fix.place and fix.place.line:
                code.append(f"# {fix.place.file}:{fix.place.line}")
            code += fix.patch
    if hazard.replay:
        code.append(hazard.replay)
    return Note("details", tuple(filter(None, lines)), code=tuple(code))
