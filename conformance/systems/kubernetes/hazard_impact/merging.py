"""Combines the answers of several paths or searches: every cause, the largest harm, and the worst end."""

from collections.abc import Iterable, Sequence
from math import inf

from kubeproof.conformance.run.results.details.exploration import HazardAnswer, HazardCause, HazardRecovery

CauseRank = tuple[int, bool, float, bool, list[int]]
AnswerRank = tuple[bool, bool, CauseRank]
FAULTS_BY_RARITY = ("apiserver", "etcd-leader", "crash", "machine", "node", "pause", "partition", "restore")


def rank_cause(cause: HazardCause) -> CauseRank:
    """Return a key by which the cause that needs least comes first. A restore needs a disaster."""
    rarities = [FAULTS_BY_RARITY.index(kind) for kind in cause.faults if kind in FAULTS_BY_RARITY]
    return len(cause.faults), "restore" in cause.faults, cause.seconds or 0, cause.is_lag, rarities


def rank_answer(answer: HazardAnswer) -> AnswerRank:
    """Return a key by which the hazards that last and need little come first, and those that need a restore last."""
    least = answer.causes[0]
    return "restore" in least.faults, bool(answer.recovery and answer.recovery.heals), rank_cause(least)


def select_causes(causes: Iterable[HazardCause]) -> list[HazardCause]:
    """Return the causes that do not include the faults of one that needs less."""
    selected: list[HazardCause] = []
    for cause in sorted(causes, key=rank_cause):
        if not any(_includes(cause.faults, other.faults) for other in selected):
            selected.append(cause)
    return selected


def _includes(faults: Sequence[str], others: Sequence[str]) -> bool:
    return all(faults.count(kind) >= others.count(kind) for kind in others)


def select_worst(recoveries: Iterable[HazardRecovery]) -> HazardRecovery | None:
    """Return an end in which the harm stays, or else an unknown one, or else the slowest."""

    def rank(recovery: HazardRecovery) -> tuple[bool, bool, float]:
        return recovery.heals is False, recovery.heals is None, inf if recovery.seconds is None else recovery.seconds

    return max(recoveries, key=rank, default=None)


def merge_answers(answers: Sequence[HazardAnswer]) -> HazardAnswer:
    """Return one answer for those that several searches have for a hazard."""
    extents = [answer.extent for answer in answers if answer.extent]
    return HazardAnswer(
        causes=select_causes(cause for answer in answers for cause in answer.causes),
        restates_fault=all(answer.restates_fault for answer in answers),
        extent=max(extents, key=lambda each: (each.reached - each.allowed, each.reached, bool(each.theorem)), default=None),
        recovery=select_worst(answer.recovery for answer in answers if answer.recovery),
        is_complete=all(answer.is_complete for answer in answers),
    )
